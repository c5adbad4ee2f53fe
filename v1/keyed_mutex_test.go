//go:build unix

package holdfast

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"example.com/holdfast/internal/fsguard"
)

func mutexKey(id string) key { return key{fsguard.Identity{Dev: 1, Ino: 2}, id} }

// Different directories and IDs lock independently.
func TestKeyedMutexKeysAreIndependent(t *testing.T) {
	var m keyedMutex
	keys := []key{mutexKey("a"), mutexKey("b"), {fsguard.Identity{Dev: 1, Ino: 3}, "a"}, {fsguard.Identity{Dev: 2, Ino: 2}, "a"}}
	for _, k := range keys {
		mustDo(t, m.acquire(t.Context(), k))
	}
	if len(m.held) != len(keys) {
		t.Errorf("%d keys are held, want %d", len(m.held), len(keys))
	}
	for _, k := range keys {
		m.release(k)
	}
	if len(m.held) != 0 {
		t.Errorf("%d keys are kept", len(m.held))
	}
}

// A canceled waiter leaks nothing and does not block the others.
func TestKeyedMutexCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m keyedMutex
		k := mutexKey("a")
		mustDo(t, m.acquire(t.Context(), k))
		ctx, cancel := context.WithCancel(t.Context())
		cancelled, acquired := make(chan error, 3), make(chan error, 1)
		for range 3 {
			go func() { cancelled <- m.acquire(ctx, k) }()
		}
		go func() { acquired <- m.acquire(t.Context(), k) }()
		synctest.Wait()
		if users := m.held[k].users; users != 5 {
			t.Errorf("the mutex has %d users, want 5", users)
		}
		cancel()
		for range 3 {
			if err := <-cancelled; !errors.Is(err, context.Canceled) {
				t.Errorf("got %v, want %v", err, context.Canceled)
			}
		}
		synctest.Wait()
		if users := m.held[k].users; users != 2 {
			t.Errorf("the mutex has %d users, want 2", users)
		}
		select {
		case err := <-acquired:
			t.Errorf("acquired a mutex that is already held: %v", err)
		default:
		}
		m.release(k)
		mustDo(t, <-acquired)
		m.release(k)
		if len(m.held) != 0 {
			t.Errorf("%d keys are kept", len(m.held))
		}
	})
}

// Transitions of one ID wait on the in-process lock, and the wait can be
// canceled.
func TestTransitionMutex(t *testing.T) {
	d := newTestDirs(t)
	w := variant{Auto, RenameNoReplace}
	inside, goOn := make(chan bool), make(chan bool)
	hook := func(_, _ string, call func() error) error {
		inside <- true
		<-goOn
		return call()
	}
	slow, s := d.open(t, w, Options{fs: w.hookFS(t, nil, hook)}), d.open(t, w, Options{})
	mustWrite(t, d.at("a.json"), `1`)
	mustWrite(t, d.at("b.json"), `2`)
	first := make(chan error)
	go func() { first <- loadAndClose(t.Context(), slow, "a", "1") }()
	<-inside
	wantLoad(t, s, "b", "2") // another ID goes on
	ctx, cancel := context.WithCancel(t.Context())
	second, third := make(chan error), make(chan error)
	go func() { second <- loadAndClose(ctx, s, "a", "1") }()
	go func() { third <- loadAndClose(t.Context(), s, "a", "1") }()
	cancel()
	wantError(t, "the cancelled caller", <-second, context.Canceled)
	close(goOn)
	mustDo(t, <-first, <-third)
}
