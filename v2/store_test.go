//go:build unix

package holdfast

import (
	"context"
	"testing"

	"example.com/holdfast/v2/internal/liveness"
)

// newStore gives a store in a temporary directory; when the test ends it must still
// verify.
func newTestStore(t *testing.T, o *Options) (*Store, string) {
	t.Helper()
	dir := t.TempDir() + "/store"
	set := ownHolders(&o)
	s, err := Create(t.Context(), dir, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		set.CloseAll()
		mustVerify(t, dir)
	})
	return s, dir
}

// ownHolders gives the options a set of holders that can die before this process does.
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

// mustVerify fails the test if the store at dir has a fault or was left unsettled.
func mustVerify(t testing.TB, dir string) {
	t.Helper()
	r, err := VerifyDir(context.Background(), dir, nil, VerifyOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if !r.OK || !r.Confirmed {
		t.Fatalf("verify: %+v", r)
	}
}
