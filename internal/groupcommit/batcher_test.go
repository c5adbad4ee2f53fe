package groupcommit

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/queue"
)

// recorder is an Engine whose lock is busy until free is closed.
type recorder struct {
	free     chan struct{}
	batches  [][]int
	released bool
	onLock   func()
	onServe  func()
}

func (e *recorder) Lock(_, wait bool) (bool, error) {
	if e.onLock != nil {
		e.onLock()
	}
	if wait {
		<-e.free
	}
	return wait, nil
}

func (e *recorder) Serve(batch []int) {
	if e.batches = append(e.batches, batch); e.onServe != nil {
		e.onServe()
	}
}

func (e *recorder) Release() { e.released = true }

func TestBatchesKeepOrderWithinLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &recorder{free: make(chan struct{})}
		b := New[int](e, -1)
		// The first call asks for a shared lock, so the exclusive ones wait.
		for i, cost := range []Cost{{}, {true, MaxBytes, 0}, {}, {true, 0, 0}, {true, 1, 0}, {true, 0, MaxFiles + 1}, {true, 0, 0}} {
			go b.Submit(t.Context(), i, cost)
			synctest.Wait()
		}
		close(e.free)
		synctest.Wait()
		if got, want := fmt.Sprint(e.batches), "[[0 2] [1 3] [4] [5] [6]]"; got != want {
			t.Errorf("batches = %s, want %s", got, want)
		}
	})
}

func TestCancelAndCloseDoNotWaitForTheLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &recorder{free: make(chan struct{})}
		b := New[int](e, -1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Submit(ctx, 1, Cost{}); err != context.DeadlineExceeded {
			t.Errorf("Submit = %v, want the context's error", err)
		}
		time.AfterFunc(time.Second, b.Close)
		if err := b.Submit(t.Context(), 2, Cost{}); err != queue.ErrClosed {
			t.Errorf("Submit = %v, want ErrClosed", err)
		}
		close(e.free)
		synctest.Wait()
		if served := slices.Concat(e.batches...); len(served) > 0 || !e.released {
			t.Errorf("served %v, released %v; want nothing served and the engine released", served, e.released)
		}
	})
}

func TestNoWaitForTheLockWithoutCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &recorder{free: make(chan struct{})}
		defer close(e.free)
		b := New[int](e, -1)
		e.onLock = b.Close // during the attempt that does not wait
		if err := b.Submit(t.Context(), 1, Cost{}); err != queue.ErrClosed {
			t.Errorf("Submit = %v, want ErrClosed", err)
		}
		synctest.Wait()
		if state := b.State(); state != (State{Closed: true}) || !e.released {
			t.Errorf("state %+v, released %v; want the engine released while its lock is busy", state, e.released)
		}
	})
}

func TestDelayKeepsCallersTogether(t *testing.T) {
	const callers, rounds = 64, 15
	e := &recorder{free: make(chan struct{})}
	b := New[int](e, time.Minute) // only a hang guard: every batch fills
	var wg sync.WaitGroup
	for range callers {
		wg.Go(func() {
			for range rounds {
				if err := b.Submit(t.Context(), 0, Cost{}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for b.State().Waiting < callers {
		runtime.Gosched()
	}
	close(e.free)
	wg.Wait()
	if len(e.batches) != rounds {
		t.Errorf("got %d batches, want %d", len(e.batches), rounds)
	}
}

func TestDelayBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, nobody := delay{idle: defaultIdle}, func() State { return State{} }
		if d.record(1, 0); d.wait(nobody) {
			t.Error("a lone caller was delayed")
		}
		d.record(2, 0)
		var delayed []int
		for batch := range 14 {
			if d.wait(nobody) {
				delayed = append(delayed, batch)
			}
		}
		if want := []int{0, 2, 6}; !slices.Equal(delayed, want) {
			t.Errorf("delayed batches %v, want %v", delayed, want)
		}
		arrived := 0
		if d.wait(func() State { arrived++; return State{Waiting: arrived} }); d.backoff != 0 {
			t.Error("returning callers did not reset the back-off")
		}
		if time.Sleep(time.Second); d.wait(nobody) {
			t.Error("a late caller was delayed")
		}
	})
}

func TestCancelInsideABatchHasNoEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		e := &recorder{free: make(chan struct{}), onServe: func() { cancel(); synctest.Wait() }}
		close(e.free)
		if err := New[int](e, -1).Submit(ctx, 1, Cost{}); err != nil {
			t.Errorf("Submit = %v, although the call was served", err)
		}
	})
}

type panicking struct{ recorder }

func (*panicking) Lock(_, _ bool) (bool, error) { return true, nil }
func (*panicking) Serve([]int)                  { panic("engine bug") }

func TestCallerCannotRecoverEnginePanic(t *testing.T) {
	if os.Getenv("GROUPCOMMIT_PANIC") != "" {
		defer func() { _ = recover() }()
		_ = New[int](&panicking{}, 0).Submit(t.Context(), 0, Cost{})
		return
	}
	child := exec.Command(os.Args[0], "-test.run="+t.Name())
	child.Env = append(os.Environ(), "GROUPCOMMIT_PANIC=1")
	if out, err := child.CombinedOutput(); err == nil || !strings.Contains(string(out), "(*panicking).Serve") {
		t.Errorf("got %v, want a crash with the engine's stack:\n%s", err, out)
	}
}
