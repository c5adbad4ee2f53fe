//go:build unix

package holdfast

import (
	"context"
	"testing"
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
		set.die()
		mustVerify(t, dir)
	})
	return s, dir
}

// ownHolders gives the options a set of holders that can die before this process does.
func ownHolders(o **Options) *holderSet {
	var own Options
	if *o != nil {
		own = **o
	}
	if own.holders == nil {
		own.holders = &holderSet{}
	}
	*o = &own
	return own.holders
}

// die closes every holder, as the end of the process does.
func (h *holderSet) die() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, x := range h.made {
		_ = x.file.Close()
		_ = x.space.Close()
		delete(h.made, key)
	}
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
