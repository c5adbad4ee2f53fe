//go:build unix

package faultfs

import (
	"path"

	"example.com/holdfast/internal/fsguard"
)

// faultWatch tracks a watch as an open handle. Its events are not traced.
type faultWatch struct {
	fsguard.Watch
	w *Wrapper
	h *handle // for Open and for a second Close
}

// Watch implements fsguard.FS.
func (w *Wrapper) Watch(dir, name string) (fsguard.Watch, error) {
	var watch fsguard.Watch
	c := call{op: fsguard.OpWatch, name: dir, path: path.Join(dir, name)}
	c.do = func() (err error) {
		watch, err = w.inner.Watch(dir, name)
		return err
	}
	c.undo = func() { _ = watch.Close() }
	if err := w.run(c); err != nil {
		return nil, err
	}
	return &faultWatch{watch, w, w.handle(nil, c.path)}, nil
}

func (f *faultWatch) Close() error {
	return f.w.run(call{op: fsguard.OpClose, on: f.h, name: path.Dir(f.h.path), path: f.h.path, do: f.Watch.Close})
}
