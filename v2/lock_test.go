//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// waiter is a store whose lock the test holds.
type waiter struct {
	*holdfast.Store
	w    *faultfs.Wrapper
	lock storetest.ExternalLock
}

// newWaiter returns a store with one enqueue blocked in flock, and a channel for
// its result.
func newWaiter(t *testing.T, ctx context.Context) (waiter, <-chan error) {
	s, w := storetest.Counted(t)
	lock := storetest.OpenLock(t, s.Dir())
	lock.Lock(t)
	waits := make(chan struct{})
	var asked atomic.Int32
	w.Arm(storetest.Watch(func(op fsguard.Op, path string) {
		// The first attempt does not block.
		if op == fsguard.OpLock && path == storetest.LockPath && asked.Add(1) == 2 {
			close(waits)
		}
	}))
	result := make(chan error, 1)
	go func() {
		_, err := s.Enqueue(ctx, "mail", small("first"))
		result <- err
	}()
	<-waits
	return waiter{s, w, lock}, result
}

// locks counts how often the store took the turnstile and the lock.
func (w waiter) locks() string {
	turn, lock := 0, 0
	for _, e := range w.w.Events() {
		switch {
		case e.Op == fsguard.OpLock && e.Path == storetest.TurnPath:
			turn++
		case e.Op == fsguard.OpLock && e.Path == storetest.LockPath:
			lock++
		}
	}
	return fmt.Sprintf("%d turnstile, %d lock", turn, lock)
}

// A cancelled call returns at once, and the next call reuses its pending flock.
func TestAbandonedWaitIsReused(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	w, first := newWaiter(t, ctx)
	cancel()
	if err := <-first; !errors.Is(err, context.Canceled) {
		t.Fatalf("cancelled: %v", err)
	}
	if got := w.lock.Probe(t, "try"); got != "held" {
		t.Fatalf("the lock is %s", got)
	}
	next := make(chan error, 1)
	go func() {
		_, err := w.Enqueue(t.Context(), "mail", small("next"))
		next <- err
	}()
	storetest.WaitFor(w.Store, 1)
	w.lock.Unlock(t)
	mustDo(t, <-next)
	if got := w.locks(); got != "2 turnstile, 2 lock" { // one non-blocking and one blocking attempt
		t.Errorf("two waits took %s", got)
	}
	page, err := w.List(t.Context(), "mail", queue.ListOptions{State: queue.Live})
	if err != nil || len(page.Entries) != 1 || page.Entries[0].ID != "next" {
		t.Errorf("%+v %v", page, err)
	}
}

// A pending flock without callers is released as soon as it is granted.
func TestAbandonedWaitUnlocks(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	w, first := newWaiter(t, ctx)
	cancel()
	if err := <-first; !errors.Is(err, context.Canceled) {
		t.Fatalf("cancelled: %v", err)
	}
	w.lock.Unlock(t)
	if got := w.lock.Probe(t, "wait"); got != "taken" {
		t.Fatalf("the lock is %s", got)
	}
	storetest.WaitIdle(w.Store)
	if got := w.w.Count(fsguard.OpWrite, fsguard.OpCreate); got != 0 {
		t.Errorf("the abandoned wait wrote:\n%s", w.w.Trace())
	}
}

// Queued callers share one blocking flock and one commit.
func TestLockWaitIsShared(t *testing.T) {
	t.Parallel()
	w, first := newWaiter(t, t.Context())
	const callers = 50
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			if _, err := w.Enqueue(t.Context(), "mail", small(fmt.Sprint(i))); err != nil {
				t.Error(err)
			}
		})
	}
	storetest.WaitFor(w.Store, callers+1)
	if got := w.lock.Probe(t, "try"); got != "held" {
		t.Fatalf("the lock is %s", got)
	}
	if got := w.locks(); got != "2 turnstile, 2 lock" { // one non-blocking and one blocking attempt
		t.Errorf("while %d callers wait: %s", callers+1, got)
	}
	before := filestore.Of(w).Stats()
	w.lock.Unlock(t)
	wg.Wait()
	mustDo(t, <-first)
	got := minus(filestore.Of(w).Stats(), before)
	if got.Calls != callers+1 || got.Rounds != 1 || got.LargestRound != callers+1 || got.Commits != 1 || filestore.Of(w).Stats().LockWaits != 1 {
		t.Errorf("got %+v, want one lock wait and one commit for %d calls", got, callers+1)
	}
}

// Close fails queued calls without waiting for the lock.
func TestCloseWhileWaiting(t *testing.T) {
	t.Parallel()
	w, first := newWaiter(t, t.Context())
	mustDo(t, w.Close())
	if err := <-first; !errors.Is(err, queue.ErrClosed) {
		t.Fatalf("the waiting call: %v", err)
	}
	if got := w.lock.Probe(t, "try"); got != "held" {
		t.Fatalf("the lock is %s", got)
	}
	w.lock.Unlock(t)
	if got := w.lock.Probe(t, "wait"); got != "taken" {
		t.Fatalf("the lock is %s", got)
	}
	storetest.Until(func() bool { return len(w.w.Open()) == 0 })
	if _, err := w.Enqueue(t.Context(), "mail", small("late")); !errors.Is(err, queue.ErrClosed) {
		t.Errorf("enqueue after close: %v", err)
	}
}

// Handles block in flock instead of polling.
func TestHandOverDoesNotPoll(t *testing.T) {
	_, dir := storetest.New(t, nil)
	out := storetest.OpenLock(t, dir)
	out.Lock(t)
	var handles []*holdfast.Store
	var ops []*faultfs.Wrapper
	var waiting sync.WaitGroup
	for i := range 4 {
		w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
		o := storetest.Options(seam.Options{FS: w})
		storetest.OwnHolders(&o)
		s, err := holdfast.Open(t.Context(), dir, o)
		mustDo(t, err)
		defer s.Close()
		w.Arm(faultfs.Plan{})
		waiting.Go(func() {
			if _, err := s.Enqueue(t.Context(), "mail", small(fmt.Sprint(i))); err != nil {
				t.Error(err)
			}
		})
		handles, ops = append(handles, s), append(ops, w)
	}
	for _, s := range handles {
		storetest.Until(func() bool {
			return storetest.Inside(s).Batcher.State().Locking
		})
	}
	out.Unlock(t)
	waiting.Wait()
	for i, w := range ops {
		// One or two non-blocking attempts precede the two blocking calls.
		locks, unlocks := w.Count(fsguard.OpLock), w.Count(fsguard.OpUnlock)
		if (locks != 3 && locks != 4) || unlocks != locks-1 {
			t.Errorf("handle %d: %d locks and %d unlocks, want 3 or 4 and one less\n%s", i, locks, unlocks, w.Trace())
		}
	}
}

// Two handles in one process exclude each other. Closing a third does not
// release the lock.
func TestLockExcludesOtherHandles(t *testing.T) {
	s, w := storetest.Counted(t)
	other, err := holdfast.Open(t.Context(), s.Dir(), nil)
	mustDo(t, err)
	third, err := holdfast.Open(t.Context(), s.Dir(), nil)
	mustDo(t, err)
	defer third.Close()
	lock := storetest.OpenLock(t, s.Dir())
	inside, goOn := make(chan struct{}), make(chan struct{})
	var once sync.Once
	w.Arm(storetest.Watch(func(op fsguard.Op, path string) {
		if storetest.IsCommitPoint(op, path) {
			once.Do(func() { close(inside); <-goOn })
		}
	}))
	results := make(chan error, 2)
	enqueue := func(s *holdfast.Store, id string) {
		_, err := s.Enqueue(t.Context(), "mail", small(id))
		results <- err
	}
	go enqueue(s, "a")
	<-inside
	go enqueue(third, "b")
	storetest.WaitFor(third, 1)
	mustDo(t, other.Close())
	if got := lock.Probe(t, "try"); got != "held" {
		t.Errorf("another handle was closed, and the lock is %s", got)
	}
	if n := len(results); n != 0 {
		t.Errorf("%d calls returned during another's commit", n)
	}
	close(goOn)
	for range 2 {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
	var wg sync.WaitGroup
	for i := range 40 {
		wg.Go(func() {
			if _, err := []*holdfast.Store{s, third}[i%2].Enqueue(t.Context(), "mail", small(fmt.Sprint(i))); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if st, err := s.Status(t.Context(), queue.StatusOptions{}); err != nil || st.Queues["mail"].Ready != 42 {
		t.Errorf("%+v %v", st, err)
	}
}

// An oversized lock file is corrupt, because a blank record cannot clear it.
func TestLockFileTooLong(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	s, err := holdfast.Create(t.Context(), dir, nil)
	mustDo(t, err)
	defer s.Close()
	lock := filepath.Join(dir, disk.NamespaceDir, disk.LockFile)
	mustDo(t, os.WriteFile(lock, []byte(disk.BlankRecord+" "), 0o600))
	var corrupt *queue.CorruptError
	if _, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte(`1`)}); !errors.As(err, &corrupt) || corrupt.File != disk.LockFile {
		t.Errorf("enqueue: %v", err)
	}
	if _, err := s.Recover(t.Context()); !errors.Is(err, queue.ErrCorrupt) {
		t.Errorf("recover: %v", err)
	}
	r, err := holdfast.VerifyDir(t.Context(), dir, nil, filestore.VerifyOptions{})
	if err != nil || r.OK || len(r.Faults) != 1 || r.Faults[0].Code != "lock" {
		t.Errorf("verify: %+v, %v", r, err)
	}
	mustDo(t, os.WriteFile(lock, []byte(disk.BlankRecord), 0o600))
	if _, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte(`1`)}); err != nil {
		t.Errorf("after truncating the lock file: %v", err)
	}
}
