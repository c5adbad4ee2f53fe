//go:build unix

package holdfast

import (
	"context"
	"errors"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// These tests check that entries are identified by device and inode, never by
// ID or content.

// identityFixture is a store on a simulated disk that eagerly reuses inode
// numbers.
type identityFixture struct {
	*Store
	disk *simfs.Disk
	w    *faultfs.Wrapper
}

func identityStore(t *testing.T, route Route, st crashState) identityFixture {
	t.Helper()
	d := simfs.NewDisk()
	createDirs(d)
	createState(d, crashID, st)
	w := faultfs.Wrap(d.Process(), faultfs.Plan{})
	s := mustOpen(t, w, route)
	s.link.proven = true
	return identityFixture{s, d, w}
}

// other is another process's store on the same disk.
func (s identityFixture) other(t *testing.T, route Route) *Store {
	t.Helper()
	return mustOpen(t, s.disk.Process(), route)
}

func (s identityFixture) is(t *testing.T, want crashState) {
	t.Helper()
	if got, err := readState(s.Store, crashID); err != nil || got != want {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
}

func mustLoad(t *testing.T, s *Store, want string) *Claim {
	t.Helper()
	c, err := s.Load(t.Context(), crashID, nil)
	mustDo(t, err)
	t.Cleanup(c.drop)
	if string(c.Payload) != want {
		t.Fatalf("loaded %s, want %s", c.Payload, want)
	}
	return c
}

func mustPut(t *testing.T, s *Store, payload string) {
	t.Helper()
	if _, err := s.Enqueue(t.Context(), crashID, []byte(payload)); err != nil {
		t.Fatal(err)
	}
}

func byRoute(t *testing.T, f func(t *testing.T, route Route)) {
	for _, route := range bothRoutes {
		t.Run(route.String(), func(t *testing.T) { f(t, route) })
	}
}

// Load claims whichever generation is pending at its commit point.
func TestNewerEntryDuringALoad(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		seen := map[string]int{}
		for k := 1; ; k++ {
			s := identityStore(t, route, crashState{pending: genA})
			o := s.other(t, route)
			n := 0
			s.w.Arm(watchOps(func(fsguard.Op, string) {
				if n++; n == k {
					mustPut(t, o, genB)
				}
			}))
			c, err := s.Load(t.Context(), crashID, nil)
			if err != nil {
				t.Fatalf("before operation %d: %v", k, err)
			}
			defer c.drop()
			s.w.Arm(faultfs.Plan{})
			if n < k {
				break
			}
			want := crashState{claimed: genB}
			if string(c.Payload) == genA {
				want = crashState{claimed: genA, pending: genB}
			}
			seen[string(c.Payload)]++
			s.is(t, want)
		}
		if seen[genA] == 0 || seen[genB] == 0 {
			t.Errorf("claimed: %v; both should have been", seen)
		}
	})
}

// An entry enqueued at any point during a restore supersedes the restored one.
func TestNewestEntryDuringARestore(t *testing.T) {
	for k := 1; ; k++ {
		s := identityStore(t, HardLink, crashState{pending: genA})
		o := s.other(t, HardLink)
		n := 0
		s.w.Arm(watchOps(func(op fsguard.Op, _ string) {
			if n == 0 && op == fsguard.OpMove {
				mustPut(t, o, genB)
				n = 1
			} else if n > 0 {
				if n++; n == k+1 {
					mustPut(t, o, genC)
				}
			}
		}))
		c, err := s.Load(t.Context(), crashID, nil)
		if err != nil {
			t.Fatalf("before operation %d of the retirement: %v", k, err)
		}
		s.w.Arm(faultfs.Plan{})
		c.drop()
		if n < k+1 {
			s.is(t, crashState{claimed: genA, pending: genB})
			break
		}
		s.is(t, crashState{claimed: genA, pending: genC})
	}
}

func TestEqualBytesAreTwoGenerations(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		s := identityStore(t, route, crashState{pending: genA})
		o := s.other(t, route)
		claimed, put := afterClaim(route), false
		s.w.Arm(watchOps(func(op fsguard.Op, path string) {
			if !put && claimed(op, path) {
				put = true
				mustPut(t, o, genA)
			}
		}))
		c := mustLoad(t, s.Store, genA)
		s.is(t, crashState{claimed: genA, pending: genA})
		mustDo(t, s.Ack(t.Context(), c))
		s.is(t, crashState{pending: genA})
	})
}

// swap acknowledges the current claim and claims a newer entry.
func swap(t *testing.T, o *Store, newer string) {
	t.Helper()
	mustDo(t, o.AckID(t.Context(), crashID))
	mustPut(t, o, newer)
	mustLoad(t, o, newer)
}

// A migration must not overwrite a claim that was replaced during its callback.
func TestLateMigrationIsRefused(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		s := identityStore(t, route, crashState{pending: genA})
		o := s.other(t, route)
		c, err := s.Load(t.Context(), crashID, &LoadOptions{Migrate: func(context.Context, string, []byte) ([]byte, error) {
			swap(t, o, genA)
			return []byte(genM), nil
		}})
		if !errors.Is(err, ErrPathMismatch) || c != nil {
			t.Errorf("%v, %v; want %v", c, err, ErrPathMismatch)
		}
		s.is(t, crashState{claimed: genA})
		if err := checkNoLeftovers(s.Store); err != nil {
			t.Error(err)
		}
	})
}

func TestHeldClaimKeepsItsInodeNumber(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		for _, held := range []bool{true, false} {
			s := identityStore(t, route, crashState{claimed: genA})
			c := mustLoad(t, s.Store, genA)
			o := s.other(t, route)
			if !held {
				c.drop()
			}
			mustDo(t, o.AckID(t.Context(), crashID))
			s.disk.WriteRaw(inQueue("a.processing"), []byte(genA)) // takes the lowest free number
			info, _, err := lstat(s.queue.dir, "a.processing")
			mustDo(t, err)
			if got := info.Identity == c.identity(); got == held {
				t.Fatalf("held %v, inode number reused: %v", held, got)
			}
			want := ErrPathMismatch
			if err := s.Ack(t.Context(), c); held && !errors.Is(err, want) || !held && !errors.Is(err, ErrSettled) {
				t.Errorf("held %v: %v", held, err)
			}
			s.is(t, crashState{claimed: genA})
		}
	})
}

// If a consumer without the lock claims first, Load shares that claim and keeps
// the newer pending entry.
func TestRivalClaimIsTaken(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		s := identityStore(t, route, crashState{pending: genA})
		s.w.Arm(watchOps(func(op fsguard.Op, path string) {
			if path == "a.processing" && (op == fsguard.OpLink || op == fsguard.OpMoveNew) {
				s.disk.WriteRaw(inQueue("a.processing"), []byte(genC))
			}
		}))
		mustLoad(t, s.Store, genC)
		if n := s.w.Syncs(); n != 1 {
			t.Errorf("%d syncs, want 1: the rival may not have synced its claim", n)
		}
		s.is(t, crashState{claimed: genC, pending: genA})
	})
}

// Power loss can undo an unacknowledged enqueue's rename but keep a consumer's
// link, leaving the claim linked to the temporary file. It is rejected until
// LoadPending removes that file.
func TestClaimOfATemporaryFile(t *testing.T) {
	byRoute(t, func(t *testing.T, route Route) {
		s := identityStore(t, route, crashState{pending: genA, claimed: genB})
		s.disk.HardLink(inQueue("a.processing"), inQueue("holdfast.1.x.tmp"))
		if _, err := s.Load(t.Context(), crashID, nil); !errors.Is(err, ErrPathMismatch) {
			t.Errorf("load: %v, want %v", err, ErrPathMismatch)
		}
		b, err := s.LoadPending(t.Context(), &BatchOptions{TempMaxAge: time.Minute})
		if err != nil || len(b.Claims) != 1 || string(b.Claims[0].Payload) != genB {
			t.Fatalf("%+v, %v; want the claim of %s", b, err, genB)
		}
		t.Cleanup(b.Claims[0].drop)
		s.is(t, crashState{pending: genA, claimed: genB})
	})
}
