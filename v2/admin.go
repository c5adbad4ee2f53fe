//go:build unix

package holdfast

import (
	"context"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// admin adds the methods of filestore.Store, which are not public, to a Store.
type admin struct{ *Store }

// link lets filestore.Of find a Store's admin.
type link = filestore.Link

// Public implements filestore.Store.
func (s admin) Public() queue.Store { return s.Store }

func init() {
	filestore.VerifyDir = func(ctx context.Context, dir string, o any, v filestore.VerifyOptions) (filestore.Report, error) {
		return verifyDir(ctx, dir, asOptions(o), v)
	}
}

func asOptions(o any) *Options {
	if o == nil {
		return nil
	}
	return o.(*Options)
}
