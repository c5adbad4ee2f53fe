//go:build unix

package fsguard

import (
	"path/filepath"
	"runtime"

	"github.com/fsnotify/fsnotify"
	"golang.org/x/sys/unix"
)

// osWatch watches one directory with fsnotify.
//
// inotify (Linux, Android) reports every replacement (IN_MOVED_TO) and any
// dropped events (IN_Q_OVERFLOW). kqueue (darwin, BSD) watches open files
// instead of names, so it misses a second replacement that happens before
// fsnotify opens the first. Reliable is false there.
type osWatch struct {
	watcher   *fsnotify.Watcher
	dir, path string // cleaned, to match event names
	changed   chan struct{}
	ended     chan struct{} // closed when follow returns
}

func (osFS) Watch(dir, name string) (Watch, error) {
	w, err := newWatch(dir, name)
	if err != nil {
		return nil, wrap(OpWatch, dir, err)
	}
	go w.follow()
	return w, nil
}

// newWatch creates a watch. The caller must start follow.
func newWatch(dir, name string) (*osWatch, error) {
	if err := CheckName(name); err != nil {
		return nil, err
	}
	info, err := fstatat(unix.AT_FDCWD, dir, 0)
	if err != nil {
		return nil, err
	}
	if !info.Mode.IsDir() {
		return nil, ErrNotPlain // inotify would watch a file too
	}
	watcher, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, err
	}
	dir = filepath.Clean(dir)
	if err := watcher.Add(dir); err != nil {
		_ = watcher.Close() // cleanup; err is the cause
		return nil, err
	}
	return &osWatch{
		watcher: watcher, dir: dir, path: filepath.Join(dir, name),
		changed: make(chan struct{}, 1), ended: make(chan struct{}),
	}, nil
}

// follow filters the directory's events until the watch is lost or closed.
func (w *osWatch) follow() {
	defer close(w.ended)
	for {
		select {
		case e, more := <-w.watcher.Events:
			switch at := filepath.Clean(e.Name); { // "./name" for a name in "."
			case !more:
				w.lose()
				return
			case at == w.path && e.Has(fsnotify.Create|fsnotify.Remove|fsnotify.Rename):
				w.signal()
			case at == w.dir && e.Has(fsnotify.Remove|fsnotify.Rename):
				w.lose()
				return
			}
		case <-w.watcher.Errors: // overflow, read error or Close
			w.lose()
			return
		}
	}
}

func (w *osWatch) signal() {
	select {
	case w.changed <- struct{}{}:
	default: // a signal is already pending
	}
}

// lose marks the watch lost by closing the watcher, which would otherwise keep
// retrying failed reads.
func (w *osWatch) lose() {
	_ = w.watcher.Close() // the watch is unusable either way
	w.signal()
}

func (w *osWatch) C() <-chan struct{} { return w.changed }

// Lost checks the watch list, which also detects an unmount (IN_UNMOUNT).
// fsnotify sends no event for that.
func (w *osWatch) Lost() bool { return len(w.watcher.WatchList()) == 0 }

func (w *osWatch) Reliable() bool { return runtime.GOOS == "linux" || runtime.GOOS == "android" }

// Close stops the watch and waits for its goroutine. It is idempotent.
func (w *osWatch) Close() error {
	err := w.watcher.Close()
	<-w.ended
	return wrap(OpClose, w.dir, err)
}
