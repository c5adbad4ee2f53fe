//go:build unix

package notify

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

func TestPollWakes(t *testing.T) {
	file := fsguard.Info{Identity: fsguard.Identity{Dev: 1, Ino: 2}, Size: 3, CtimeNanos: 4}
	with := func(change func(*fsguard.Info)) fsguard.Info {
		f := file
		change(&f)
		return f
	}
	now := time.Now().UnixMilli()
	for _, c := range []struct {
		name  string
		file  fsguard.Info
		err   error
		saw   Observed
		watch *fakeWatch
		want  bool
	}{
		{"unchanged", file, nil, Observed{File: file}, nil, false},
		{"another file", with(func(f *fsguard.Info) { f.Ino++ }), nil, Observed{File: file}, nil, true},
		{"on another device", with(func(f *fsguard.Info) { f.Dev++ }), nil, Observed{File: file}, nil, true},
		{"another size", with(func(f *fsguard.Info) { f.Size++ }), nil, Observed{File: file}, nil, true},
		{"changed later", with(func(f *fsguard.Info) { f.CtimeNanos++ }), nil, Observed{File: file}, nil, true},
		{"gone", file, syscall.ENOENT, Observed{File: file}, nil, true},
		{"never read", file, nil, Observed{}, nil, true},
		{"young, no watch", file, nil, Observed{File: file, young: true}, nil, true},
		{"young, a watch", file, nil, Observed{File: file, young: true}, &fakeWatch{}, false},
		{"young, unreliable watch", file, nil, Observed{File: file, young: true}, &fakeWatch{unreliable: true}, true},
		{"due", file, nil, Observed{File: file, Next: now}, nil, true},
		{"not due", file, nil, Observed{File: file, Next: now + time.Hour.Milliseconds()}, nil, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := &watcher{w: &Notifier{fs: fakeFS{file: c.file, err: c.err}, now: func() core.Instant { return core.Instant{Wall: time.Now()} }, waiters: map[*Waiter]bool{}}, never: true}
			if c.watch != nil {
				s.watch = c.watch
			}
			p := &Waiter{signal: make(chan struct{}, 1), last: c.saw}
			s.w.waiters[p] = true
			s.poll()
			if got := len(p.signal) == 1; got != c.want {
				t.Errorf("signal %v, want %v", got, c.want)
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			ctime time.Time
			want  bool
		}{
			{time.Now(), true}, {time.Now().Add(-youngFile), false}, {time.Now().Add(time.Hour), false}, {time.Unix(0, 1), false},
		} {
			if got := Observe(disk.Token{}, fsguard.Info{CtimeNanos: c.ctime.UnixNano()}, time.Now()).young; got != c.want {
				t.Errorf("made at %v: young %v, want %v", c.ctime, got, c.want)
			}
		}
	})
}

// A fakeFS implements only Stat.
type fakeFS struct {
	fsguard.FS
	file fsguard.Info
	err  error
}

func (s fakeFS) Stat(string) (fsguard.Info, error) { return s.file, s.err }

type fakeWatch struct {
	fsguard.Watch
	unreliable bool
}

func (w *fakeWatch) Lost() bool     { return false }
func (w *fakeWatch) Reliable() bool { return !w.unreliable }
