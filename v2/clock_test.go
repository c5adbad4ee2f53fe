//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// clockJumps lists changes to the wall and boot clocks.
var clockJumps = []struct {
	name       string
	wall, boot time.Duration
}{
	{"nothing", 0, 0},
	{"back one hour", -time.Hour, 0},
	{"forward one hour", time.Hour, 0},
	{"a suspend of 120 s", 120 * time.Second, 120 * time.Second},
	{"back one hour, and a suspend of 120 s", 120*time.Second - time.Hour, 120 * time.Second},
	{"one lease, exactly", jumpLease, jumpLease},
	{"one lease minus a millisecond", jumpLease - time.Millisecond, jumpLease - time.Millisecond},
}

const jumpLease = 90 * time.Second

// jumpingClock returns a clock and a function that offsets it.
func jumpingClock() (*setClock, func(wall, boot time.Duration)) {
	c := &setClock{}
	wall, boot := time.UnixMilli(1_700_000_000_000), 10*time.Hour
	c.set(wall, "b", boot)
	return c, func(w, b time.Duration) { c.set(wall.Add(w), "b", boot+b) }
}

// After any clock jump exactly one receipt is valid. A lease can be taken over
// only once the boot clock reaches its deadline.
func TestClockJumpLeavesOneValidReceipt(t *testing.T) {
	for _, j := range clockJumps {
		for _, how := range []string{"load", "reap and claim"} {
			t.Run(j.name+"/"+how, func(t *testing.T) {
				ctx := t.Context()
				clock, jump := jumpingClock()
				s, dir := storetest.New(t, storetest.Options(seam.Options{Clock: clock}))
				mustEnqueue(t, s, "mail", small("a"))
				first := mustClaim(t, s, "mail", queue.ClaimOptions{Lease: jumpLease})[0]
				var o *holdfast.Options
				set := storetest.OwnHolders(&o)
				storetest.Seams(o).Clock = clock
				other, err := holdfast.Open(ctx, dir, o)
				mustDo(t, err)
				defer set.CloseAll()
				defer other.Close()
				jump(j.wall, j.boot)
				var good []queue.Receipt
				if how == "load" {
					d, err := other.Load(ctx, "mail", "a", queue.LoadOptions{Lease: jumpLease})
					if err == nil {
						good = append(good, d.Receipt)
					} else if !errors.Is(err, queue.ErrLeased) {
						t.Fatal(err)
					}
				} else {
					mustDo(t, second(other.Reap(ctx, queue.ReapOptions{})))
					c, err := other.Claim(ctx, "mail", queue.ClaimOptions{Lease: jumpLease})
					mustDo(t, err)
					for _, d := range c.Deliveries {
						good = append(good, d.Receipt)
					}
				}
				over := j.boot >= jumpLease
				if (len(good) == 1) != over {
					t.Fatalf("taken over: %v, want %v", good, over)
				}
				valid := 0
				for _, r := range append(good, first.Receipt) {
					switch _, err := s.Extend(ctx, r, jumpLease); {
					case err == nil:
						valid++
					case !errors.Is(err, queue.ErrStale):
						t.Errorf("extend: %v", err)
					}
				}
				if valid != 1 {
					t.Errorf("%d receipts are valid", valid)
				}
			})
		}
	}
}

// The age of an owner record does not affect who holds the lock.
func TestClockJumpDoesNotAffectLock(t *testing.T) {
	for _, j := range clockJumps {
		t.Run(j.name, func(t *testing.T) {
			clock, jump := jumpingClock()
			s, dir := storetest.New(t, storetest.Options(seam.Options{Clock: clock}))
			lock := storetest.OpenLock(t, dir)
			lock.Lock(t)
			writeOwnerRecord(t, dir, disk.EncodeOwner(disk.NewOwner(disk.Token{9}, clock.Now())))
			result := make(chan error, 1)
			go func() { result <- second(s.Enqueue(t.Context(), "mail", small("a"))) }()
			storetest.WaitFor(s, 1)
			jump(j.wall, j.boot)
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			if err := second(s.Recover(ctx)); !errors.Is(err, context.DeadlineExceeded) || len(result) != 0 {
				t.Errorf("while its owner is alive: %v, %d results", err, len(result))
			}
			lock.Unlock(t)
			if err := <-result; !errors.Is(err, holdfast.ErrStaleLock) {
				t.Errorf("after its owner's death: %v", err)
			}
			mustDo(t, second(s.Recover(t.Context())))
			mustEnqueue(t, s, "mail", small("a"))
		})
	}
}

// A missing boot ID is not treated as a reboot. Leases use the wall clock.
func TestNoBootID(t *testing.T) {
	now := &manualClock{core.Instant{Wall: time.UnixMilli(1_767_323_045_678)}}
	s, dir := storetest.New(t, storetest.Options(seam.Options{Clock: now}))
	mustEnqueue(t, s, "mail", small("a"))
	first := mustClaim(t, s, "mail", queue.ClaimOptions{Lease: time.Minute})[0]
	now.Wall = first.Deadline.Add(-time.Millisecond)
	if _, err := s.Load(t.Context(), "mail", "a", queue.LoadOptions{}); !errors.Is(err, queue.ErrLeased) {
		t.Errorf("load before the deadline: %v", err)
	}
	// The reader has a boot ID, but the lease does not.
	withBootID := &manualClock{core.Instant{Wall: now.Wall, BootID: "11111111-2222-3333-4444-555555555555", Boot: time.Hour}}
	other, err := holdfast.Open(t.Context(), dir, storetest.Options(seam.Options{Clock: withBootID}))
	mustDo(t, err)
	defer other.Close()
	if _, err := other.Load(t.Context(), "mail", "a", queue.LoadOptions{}); !errors.Is(err, queue.ErrLeased) {
		t.Errorf("load before the deadline, by another: %v", err)
	}
	withBootID.Wall = first.Deadline
	second, err := other.Load(t.Context(), "mail", "a", queue.LoadOptions{Lease: time.Minute})
	mustDo(t, err)
	if err := s.Ack(t.Context(), first.Receipt); !errors.Is(err, queue.ErrStale) {
		t.Errorf("ack of the first: %v", err)
	}
	// The lease has a boot ID, but the reader does not.
	now.Wall = second.Deadline.Add(-time.Millisecond)
	if _, err := s.Load(t.Context(), "mail", "a", queue.LoadOptions{}); !errors.Is(err, queue.ErrLeased) {
		t.Errorf("load before the second deadline: %v", err)
	}
}

type setClock struct {
	mu sync.Mutex
	at core.Instant
}

func (c *setClock) Now() core.Instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at
}

func (c *setClock) set(wall time.Time, boot string, since time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at = core.Instant{Wall: wall, BootID: boot, Boot: since}
}

func (c *setClock) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at.Wall = c.at.Wall.Add(d)
	c.at.Boot += d
}
