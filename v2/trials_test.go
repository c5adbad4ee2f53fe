//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

func init() {
	roles["claim and die"] = claimAndDie
}

// Any record in an unlocked lock file requires recovery, regardless of its PID.
func TestTrial07RecordInTheLock(t *testing.T) {
	tok := disk.Token{1, 2, 3}
	now := systemClock{}.Now()
	owner := func(pid int, uncertain bool) string {
		o := disk.NewOwner(tok, now)
		o.PID, o.Uncertain = pid, uncertain
		return string(disk.EncodeOwner(o))
	}
	for name, record := range map[string]string{
		"our own pid, another token": owner(os.Getpid(), false),
		"a living pid":               owner(os.Getppid(), false),
		"no such pid":                owner(1<<31-1, false),
		"uncertain":                  owner(os.Getpid(), true),
		"empty":                      "",
		"cut":                        owner(7, false)[:40],
		"one byte short":             disk.BlankRecord[1:],
		"unparseable":                strings.Repeat("x", disk.RecordSize),
		"zeros":                      strings.Repeat("\x00", disk.RecordSize),
	} {
		t.Run(name, func(t *testing.T) {
			for _, consent := range []OnDeadOwner{Stop, AutoRecover} {
				s, dir := newTestStore(t, &Options{OnDeadOwner: consent})
				ctx := t.Context()
				mustDo(t, second(s.Enqueue(ctx, "mail", small("before"))))
				lock := openLock(t, dir)
				mustDo(t, os.WriteFile(lock.file.Name(), []byte(record), 0o600))
				want, _ := disk.DecodeOwner([]byte(record))
				if consent == Stop {
					mustStop(t, s, lock, want)
					if r, err := s.Recover(ctx); err != nil || r.Owner == nil || *r.Owner != want {
						t.Fatalf("recover: %+v %v", r, err)
					}
				}
				// With AutoRecover, this read performs the recovery.
				if st, err := s.Status(ctx, queue.StatusOptions{}); err != nil || !st.Confirmed || st.Owner != nil || st.Queues["mail"].Ready != 1 {
					t.Fatalf("status: %+v %v", st, err)
				}
				mustDo(t, second(s.Enqueue(ctx, "mail", small("after"))))
				if lock.record(t) != disk.BlankRecord {
					t.Errorf("the record is %q", lock.record(t))
				}
				if s.session.Cached.State.Recoveries != 1 {
					t.Errorf("%d recoveries were counted", s.session.Cached.State.Recoveries)
				}
			}
		})
	}
}

// mustStop checks that writes fail, that reads report owner want, and that the
// record stays.
func mustStop(t *testing.T, s *Store, lock outside, want queue.Owner) {
	t.Helper()
	ctx := t.Context()
	record := lock.record(t)
	for range 2 {
		_, err := s.Enqueue(ctx, "mail", small("x"))
		var stale *StaleLockError
		if !errors.Is(err, ErrStaleLock) || !errors.As(err, &stale) || stale.Owner != want {
			t.Fatalf("enqueue: %v, want the owner %+v", err, want)
		}
		if want.Token != "" && (!strings.Contains(err.Error(), fmt.Sprint(want.PID)) || !strings.Contains(err.Error(), want.Since.Format("15:04:05"))) {
			t.Errorf("%q does not name the owner and since when", err)
		}
	}
	st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{"nothing"}})
	if err != nil || st.Confirmed || st.Complete() || st.Owner == nil || *st.Owner != want {
		t.Errorf("status: %+v %v", st, err)
	}
	if got := lock.record(t); got != record {
		t.Errorf("the record %q has become %q", record, got)
	}
}

// Even AutoRecover waits for an owner that still holds the lock.
func TestTrial07LiveOwner(t *testing.T) {
	s, dir := newTestStore(t, &Options{OnDeadOwner: AutoRecover})
	lock := openLock(t, dir)
	lock.lock(t)
	mustDo(t, second(lock.file.WriteAt(disk.EncodeOwner(disk.NewOwner(disk.Token{9}, systemClock{}.Now())), 0)))
	before := lock.record(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, err := s.Enqueue(ctx, "mail", small("a"))
	_, recovered := s.Recover(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(recovered, context.DeadlineExceeded) {
		t.Errorf("enqueue: %v, recover: %v", err, recovered)
	}
	if got := lock.record(t); got != before {
		t.Errorf("the record is now %q", got)
	}
	lock.unlock(t) // simulates the owner's death
	if _, err := s.Enqueue(t.Context(), "mail", small("a")); err != nil {
		t.Error(err)
	}
}

// claimAndDie claims four messages, prints their receipts and kills itself.
func claimAndDie(args []string) error {
	s, err := Open(context.Background(), args[0], nil)
	if err != nil {
		return err
	}
	for _, lease := range []time.Duration{queue.NoDeadline, time.Minute} {
		c, err := s.Claim(context.Background(), "mail", queue.ClaimOptions{Max: 2, Lease: lease})
		if err != nil {
			return err
		}
		for _, d := range c.Deliveries {
			fmt.Println(d.Receipt)
		}
	}
	crashtest.KillSelf()
	return nil
}

// A killed process's leases are reaped at once, with or without a deadline.
func TestTrial09KilledWithClaims(t *testing.T) {
	s, dir := newTestStore(t, &Options{clock: fixedClock{systemClock{}.Now()}})
	ctx := t.Context()
	mustDo(t, second(s.EnqueueBatch(ctx, "mail", smalls(100))))
	lines, err := start(t, "claim and die", dir).Rest()
	if killedBy(err) != unix.SIGKILL || len(lines) != 4 {
		t.Fatalf("%v %q", err, lines)
	}
	st, err := s.Status(ctx, queue.StatusOptions{})
	if q := st.Queues["mail"]; err != nil || !st.Confirmed || q.Processing != 4 || q.Pending != 96 || q.Overdue != 0 {
		t.Fatalf("status: %+v %v", st, err)
	}
	back, err := s.Reap(ctx, queue.ReapOptions{})
	if err != nil || len(back) != 4 {
		t.Fatalf("reap: %+v %v", back, err)
	}
	for i, line := range lines {
		old, err := queue.ParseReceipt(line)
		mustDo(t, err)
		if b := back[i]; b.Cause != queue.ByProof || b.ID != old.ID || b.Attempt != old.Attempt || b.Expiries != 1 || b.FailedName != "" {
			t.Errorf("reaped: %+v, want attempt %d of %s by proof", b, old.Attempt, old.ID)
		}
	}
	again := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 4})
	for i, line := range lines {
		old, _ := queue.ParseReceipt(line)
		d := again[i]
		if d.Receipt.ID != old.ID || d.Receipt.Generation != old.Generation || d.Receipt.Attempt != old.Attempt+1 || d.Expiries != 1 || d.Failures != 0 {
			t.Errorf("delivered again: %+v", d)
		}
		if err := s.Ack(ctx, old); !errors.Is(err, queue.ErrStale) {
			t.Errorf("the dead one's receipt: %v", err)
		}
		if err := s.Ack(ctx, d.Receipt); err != nil {
			t.Error(err)
		}
	}
	if left, err := os.ReadDir(filepath.Join(dir, disk.NamespaceDir, disk.HoldersDir)); err != nil || len(left) != 1 {
		t.Errorf("holders/ has %v (%v), want our own only", left, err)
	}
}

// A failed fsync before the rename keeps the old state, and a retry succeeds.
func TestTrial15FailedSync(t *testing.T) {
	s, w := counted(t)
	for i, match := range []func(op fsguard.Op, path string) bool{
		func(op fsguard.Op, path string) bool {
			return op == fsguard.OpSync && strings.HasSuffix(path, disk.PayloadFile)
		},
		isStateSync,
		func(op fsguard.Op, path string) bool {
			return op == fsguard.OpSyncDir && strings.HasSuffix(path, disk.ObjectsDir)
		},
	} {
		w.Arm(crashtest.FailMatching(match, unix.EIO, 1))
		id := fmt.Sprint("m", i)
		if _, err := s.Enqueue(t.Context(), "mail", small(id)); !errors.Is(err, unix.EIO) || errors.Is(err, queue.ErrUncertain) {
			t.Fatalf("%d: %v", i, err)
		}
		if st, err := s.Status(t.Context(), queue.StatusOptions{Orphans: true}); err != nil || st.Queues["mail"].Pending != uint64(i) || st.Orphans != 0 {
			t.Errorf("%d: %+v %v", i, st, err)
		}
		if _, err := s.Enqueue(t.Context(), "mail", small(id)); err != nil {
			t.Errorf("%d, again: %v", i, err)
		}
	}
}

// Two handles in one process exclude each other. Closing a third does not
// release the lock.
func TestTrial26TwoHandles(t *testing.T) {
	s, w := counted(t)
	other, err := Open(t.Context(), s.dir, nil)
	mustDo(t, err)
	third, err := Open(t.Context(), s.dir, nil)
	mustDo(t, err)
	defer third.Close()
	lock := openLock(t, s.dir)
	inside, goOn := make(chan struct{}), make(chan struct{})
	var once sync.Once
	w.Arm(watch(func(op fsguard.Op, path string) {
		if isCommitPoint(op, path) {
			once.Do(func() { close(inside); <-goOn })
		}
	}))
	answers := make(chan error, 2)
	enqueue := func(s *Store, id string) {
		_, err := s.Enqueue(t.Context(), "mail", small(id))
		answers <- err
	}
	go enqueue(s, "a")
	<-inside
	go enqueue(third, "b")
	until(func() bool { return (waiter{Store: third}).queued() == 1 })
	mustDo(t, other.Close())
	if got := lock.probe(t, "try"); got != "held" {
		t.Errorf("another handle was closed, and the lock is %s", got)
	}
	if n := len(answers); n != 0 {
		t.Errorf("%d calls were answered while one was inside its commit", n)
	}
	close(goOn)
	for range 2 {
		if err := <-answers; err != nil {
			t.Error(err)
		}
	}
	var wg sync.WaitGroup
	for i := range 40 {
		wg.Go(func() {
			if _, err := []*Store{s, third}[i%2].Enqueue(t.Context(), "mail", small(fmt.Sprint(i))); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if st, err := s.Status(t.Context(), queue.StatusOptions{}); err != nil || st.Queues["mail"].Ready != 42 {
		t.Errorf("%+v %v", st, err)
	}
}

type setClock struct {
	mu sync.Mutex
	at instant
}

func (c *setClock) Now() instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at
}

func (c *setClock) set(wall time.Time, boot string, since time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at = instant{Wall: wall, BootID: boot, Boot: since}
}
