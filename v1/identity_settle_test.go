//go:build unix

package holdfast

import (
	"context"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
)

// A settling is a call that ends a claim of genA.
type settling struct {
	name   string
	call   func(*Store, context.Context, *Claim) error
	failed string // expected failed payload
}

var settleCalls = []settling{{"ack", (*Store).Ack, ""}, {"fail", (*Store).Fail, genA}}

// A newer entry that comes before any operation of an ack or a fail stays pending.
func TestNewerEntryDuringSettlement(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		for _, end := range settleCalls {
			for k := 1; ; k++ {
				s := identityStore(t, route, crashState{claimed: genA})
				c := mustLoad(t, s.Store, genA)
				o := s.other(t, route)
				n := 0
				s.w.Arm(watchOps(func(fsguard.Op, string) {
					if n++; n == k {
						mustPut(t, o, genB)
					}
				}))
				if err := end.call(s.Store, t.Context(), c); err != nil {
					t.Fatalf("%s, before operation %d: %v", end.name, k, err)
				}
				s.w.Arm(faultfs.Plan{})
				if n < k {
					break
				}
				s.is(t, crashState{pending: genB, failed: end.failed})
			}
		}
	})
}

// Retrying an Ack or Fail that took effect succeeds and leaves newer entries
// alone.
func TestSettlementResumesWithNewerEntry(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		for _, end := range settleCalls {
			for _, claimNewer := range []bool{false, true} {
				for k := 1; end.again(t, route, k, claimNewer); k++ {
				}
			}
		}
	})
}

// again fails operation k after it takes effect and reports whether it exists.
func (end settling) again(t *testing.T, route Route, k int, claimNewer bool) (more bool) {
	t.Helper()
	s := identityStore(t, route, crashState{claimed: genA})
	c := mustLoad(t, s.Store, genA)
	s.w.Arm(faultfs.FailAfter(k, syscall.EIO))
	err := end.call(s.Store, t.Context(), c)
	if !s.w.Fired() {
		return false
	}
	if err == nil {
		t.Fatalf("%s: no error at operation %d", end.name, k)
	}
	s.w.Arm(faultfs.Plan{})
	mustDo(t, removeLocks(s.queue.dir))
	st, err := readState(s.Store, crashID)
	if err != nil || st.claimed != "" {
		return true // the crash tests cover incomplete transitions
	}
	mustPut(t, s.Store, genB)
	want := crashState{pending: genB, failed: end.failed}
	if claimNewer {
		mustLoad(t, s.other(t, route), genB)
		want = crashState{claimed: genB, failed: end.failed}
	}
	if err := end.call(s.Store, t.Context(), c); err != nil {
		t.Errorf("%s again after operation %d failed, newer one claimed %v: %v", end.name, k, claimNewer, err)
	}
	s.is(t, want)
	return true
}
