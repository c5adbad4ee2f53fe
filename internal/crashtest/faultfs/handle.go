//go:build unix

package faultfs

import (
	"path"

	"example.com/holdfast/internal/fsguard"
)

// handle is the state common to faultDir and faultFile.
type handle struct {
	w          *Wrapper
	inner      description
	path       string
	closed     bool // guarded by w.mu
	syncFailed bool // guarded by w.mu; another sync is a violation
}

// description is what fsguard.Dir and fsguard.File share.
type description interface {
	fsguard.Locker
	fsguard.Syncer
	Name() string
	Info() (fsguard.Info, error)
	Close() error
}

func (w *Wrapper) handle(inner description, path string) *handle {
	h := &handle{w: w, inner: inner, path: path}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open[h] = true
	return h
}

func (h *handle) Name() string { return h.inner.Name() }

// run forwards an operation on h itself.
func (h *handle) run(op fsguard.Op, do func() error) error {
	return h.w.run(call{op: op, on: h, name: h.Name(), path: h.path, do: do})
}

// at forwards an operation on a name in directory h.
func (h *handle) at(op fsguard.Op, name string, do func() error) error {
	return h.w.run(h.call(op, name, do))
}

func (h *handle) call(op fsguard.Op, name string, do func() error) call {
	return call{op: op, on: h, name: name, path: path.Join(h.path, name), do: do}
}

func (h *handle) Info() (info fsguard.Info, err error) {
	err = h.run(fsguard.OpInfo, func() (err error) {
		info, err = h.inner.Info()
		return err
	})
	return info, err
}

func (h *handle) Lock(mode fsguard.LockMode) error {
	return h.run(fsguard.OpLock, func() error { return h.inner.Lock(mode) })
}

func (h *handle) TryLock(mode fsguard.LockMode) (ok bool, err error) {
	err = h.run(fsguard.OpLock, func() (err error) {
		ok, err = h.inner.TryLock(mode)
		return err
	})
	return ok && err == nil, err
}

func (h *handle) Unlock() error { return h.run(fsguard.OpUnlock, h.inner.Unlock) }
func (h *handle) Close() error  { return h.run(fsguard.OpClose, h.inner.Close) }
