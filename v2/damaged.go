//go:build unix

package holdfast

import (
	"context"
	"path/filepath"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/remains"
)

// OpenDamaged opens a store as the source of transfer.Salvage, even if Open refuses
// it as corrupt. It creates and changes no file, and works on a read-only mount.
// Of the options only AllowUnsafeRoot applies. The caller must close the result.
//
// Errors include queue.ErrNoStore, queue.ErrUnsafe, and transfer.ErrInUse if another
// process that has claimed messages is still running.
func OpenDamaged(ctx context.Context, dir string, o *Options) (queue.DamagedStore, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	var opts Options
	if o != nil {
		opts = *o
	}
	if err := opts.fill(); err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	root, err := disk.OpenRoot(opts.seam.FS, dir, opts.AllowUnsafeRoot, true)
	if err != nil {
		return nil, err
	}
	defer root.Close() // read-only
	source, err := remains.Open(root, dir, opts.seam.Holders)
	if err != nil {
		return nil, err
	}
	return source, nil
}
