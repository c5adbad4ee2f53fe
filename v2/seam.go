//go:build unix

package holdfast

import (
	"context"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
)

func init() {
	seam.OptionsOf = func(o any) *seam.Options { return &o.(*Options).seam }
	seam.StoreOf = func(s any) seam.Store { return s.(*Store).parts() }
}

// parts returns what the test suites in other packages may use of s.
func (s *Store) parts() seam.Store {
	return seam.Store{
		Options: &s.opts.seam,
		Backend: backend{s},
		Session: s.session,
		Wake:    s.wake,
		Batcher: s.batcher,
		Read: func(ctx context.Context, f func(*disk.Handles, *core.Tx) error) error {
			return s.read(ctx, func(v *view) error { return f(v.handles, v.tx) })
		},
		Write: func(ctx context.Context, f func(*disk.Handles, *core.Tx) error) error {
			apply := func(v *view) error { return f(v.handles, v.tx) }
			return s.submit(ctx, &call{writes: true, apply: apply})
		},
		Holder:    s.holder,
		NewProver: s.newProver,
	}
}
