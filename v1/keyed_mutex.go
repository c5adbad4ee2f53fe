//go:build unix

package holdfast

import (
	"context"
	"sync"

	"example.com/holdfast/internal/fsguard"
)

// busy serializes each entry's transitions within this process, so that
// goroutines need not poll the lock file.
var busy keyedMutex

type keyedMutex struct {
	mu   sync.Mutex
	held map[key]*keyLock
}

type key struct {
	dir fsguard.Identity
	id  string
}

type keyLock struct {
	free  chan struct{} // holds a token while unlocked
	users int
}

// acquire locks k, or returns the context's error.
func (m *keyedMutex) acquire(ctx context.Context, k key) error {
	m.mu.Lock()
	t := m.held[k]
	if t == nil {
		if m.held == nil {
			m.held = map[key]*keyLock{}
		}
		t = &keyLock{free: make(chan struct{}, 1)}
		t.free <- struct{}{}
		m.held[k] = t
	}
	t.users++
	m.mu.Unlock()
	select {
	case <-t.free:
		return nil
	case <-ctx.Done():
		m.drop(k, t)
		return ctx.Err()
	}
}

// release unlocks k.
func (m *keyedMutex) release(k key) {
	m.mu.Lock()
	t := m.held[k]
	m.mu.Unlock()
	t.free <- struct{}{}
	m.drop(k, t)
}

func (m *keyedMutex) drop(k key, t *keyLock) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t.users--
	if t.users == 0 {
		delete(m.held, k)
	}
}
