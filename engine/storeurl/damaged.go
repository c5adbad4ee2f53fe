//go:build unix

package storeurl

import (
	"context"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// OpenDamaged opens a store as the source of transfer.Salvage, even if Open refuses
// it as corrupt. It changes nothing. The caller must close the result.
func OpenDamaged(ctx context.Context, url string, o *Options) (queue.DamagedStore, error) {
	u, err := Parse(url)
	if err != nil {
		return nil, err
	}
	if o == nil {
		o = &Options{}
	}
	if u.engine == File {
		return holdfast.OpenDamaged(ctx, u.path, o.File)
	}
	return openDamagedDatabase(ctx, u, o)
}
