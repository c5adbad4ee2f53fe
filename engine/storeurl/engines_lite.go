//go:build unix && holdfast_lite

package storeurl

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// Options holds the options of the file engine, the only one in this build. Nil,
// here or in the field, selects the defaults.
type Options struct {
	File *holdfast.Options

	// ForRestore sets the file engine's option of that name.
	ForRestore bool
}

// restoring returns a copy of o in which the file engine has ForRestore set.
func (o Options) restoring() *Options {
	o.File = new(*cmp.Or(o.File, &holdfast.Options{}))
	o.File.ForRestore = true
	return &o
}

func openDatabase(_ context.Context, _ mode, u URL, _ *Options) (queue.Store, error) {
	return nil, fmt.Errorf("this program was built without the %s engine; use a directory as the store, or build it without -tags holdfast_lite: %w",
		u.engine, errors.ErrUnsupported)
}

func openDamagedDatabase(ctx context.Context, u URL, o *Options) (queue.DamagedStore, error) {
	_, err := openDatabase(ctx, openExisting, u, o)
	return nil, err
}
