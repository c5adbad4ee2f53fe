//go:build unix

package holdfast

import (
	"context"
	"testing"

	"example.com/holdfast/v2/internal/liveness"
)

// newTestStore creates a store in a temporary directory and verifies it at
// cleanup.
func newTestStore(t *testing.T, o *Options) (*Store, string) {
	t.Helper()
	dir := t.TempDir() + "/store"
	set := ownHolders(&o)
	s, err := Create(t.Context(), dir, o)
	mustDo(t, err)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		set.CloseAll()
		mustVerify(t, dir)
	})
	return s, dir
}

// ownHolders gives *o a private holder registry. Closing it simulates a process
// exit.
func ownHolders(o **Options) *liveness.Registry {
	var own Options
	if *o != nil {
		own = **o
	}
	if own.holders == nil {
		own.holders = &liveness.Registry{}
	}
	*o = &own
	return own.holders
}

// mustVerify fails the test if the store has a fault or needs recovery.
func mustVerify(t testing.TB, dir string) {
	t.Helper()
	r, err := VerifyDir(context.Background(), dir, nil, VerifyOptions{})
	mustDo(t, err)
	if !r.OK || !r.Confirmed {
		t.Fatalf("verify: %+v", r)
	}
}
