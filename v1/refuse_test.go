//go:build unix

package holdfast

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// An unsupported route returns a LinkError, changes nothing and can be
// retried, whether or not the probe passed.
func TestUnsupportedRoute(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		for _, fx := range refuseFixtures {
			for _, errno := range w.refusals() {
				for name, hook := range map[string]hookFunc{"": always(errno), " of entries alone": onEntries(always(errno))} {
					if name != "" && (w.route == RenameNoReplace || errno != syscall.EACCES) {
						continue
					}
					t.Run(fmt.Sprintf("%s, %v%s", fx.name, errno, name), func(t *testing.T) {
						d := newTestDirs(t)
						fx.build(t, d)
						before := d.tree(t)
						refusing := d.open(t, w, Options{fs: w.hooked(t, hook)})
						for range 2 {
							if err := wantRefusal(fx.do(t.Context(), refusing), w.route, errno); err != nil {
								t.Error(err)
							}
							wantUnchanged(t, before, d.tree(t))
						}
						if errno == w.refusals()[0] {
							mustDo(t, fx.do(t.Context(), d.open(t, w, Options{})))
							d.wantNames(t, fx.queue, fx.failed)
						}
					})
				}
			}
		}
	})
}

// Other errors are returned as is and change nothing.
func TestRouteErrorChangesNothing(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		for _, fx := range refuseFixtures {
			for _, errno := range []syscall.Errno{syscall.EIO, syscall.EMFILE, syscall.ENOSPC} {
				t.Run(fmt.Sprintf("%s, %v", fx.name, errno), func(t *testing.T) {
					d := newTestDirs(t)
					fx.build(t, d)
					before := d.tree(t)
					for _, hook := range []hookFunc{always(errno), onEntries(always(errno))} {
						err := fx.do(t.Context(), d.open(t, w, Options{fs: w.hooked(t, hook)}))
						if !errors.Is(err, errno) || errors.Is(err, ErrHelperUnavailable) {
							t.Errorf("got %v, want %v itself", err, errno)
						}
						wantUnchanged(t, before, d.tree(t))
					}
					if errno == syscall.EIO {
						mustDo(t, fx.do(t.Context(), d.open(t, w, Options{})))
						d.wantNames(t, fx.queue, fx.failed)
					}
				})
			}
		}
	})
}

// When a consumer bypasses the lock, Load shares its claim or finds no
// entry.
func TestConsumerThatBypassesTheLock(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		for _, batch := range []bool{false, true} {
			load := func(s *Store) (*Claim, error) {
				if !batch {
					return s.Load(t.Context(), "a", nil)
				}
				b, err := s.LoadPending(t.Context(), nil)
				if len(b.Claims) == 0 {
					return nil, errors.Join(err, &Error{File: "a.json", What: ErrNotFound})
				}
				return b.Claims[0], err
			}
			t.Run(fmt.Sprintf("claims it, batch %t", batch), func(t *testing.T) {
				d := newTestDirs(t)
				rival := onEntries(func(old, new string, call func() error) error {
					mustWrite(t, new, `"the rival's"`)
					return call()
				})
				s := d.open(t, w, Options{fs: w.hooked(t, rival)})
				mustEnqueue(t, s, "a", `1`)
				before := treeOf(t, d.at("a.json"))
				c, err := load(s)
				if err != nil || string(c.Payload) != `"the rival's"` {
					t.Fatalf("loaded %+v, %v", c, err)
				}
				wantUnchanged(t, before, treeOf(t, d.at("a.json")))
				mustDo(t, s.Ack(t.Context(), c))
				d.wantNames(t, "a.json 1", "")
			})
			t.Run(fmt.Sprintf("takes it, batch %t", batch), func(t *testing.T) {
				d := newTestDirs(t)
				rival := onEntries(func(old, new string, call func() error) error {
					mustDo(t, os.Remove(old))
					return call()
				})
				s := d.open(t, w, Options{fs: w.hooked(t, rival)})
				mustEnqueue(t, s, "a", `1`)
				_, err := load(s)
				wantError(t, "load", err, ErrNotFound)
				d.wantNames(t, "", "")
			})
			t.Run(fmt.Sprintf("puts a directory there, batch %t", batch), func(t *testing.T) {
				d := newTestDirs(t)
				rival := onEntries(func(old, new string, call func() error) error {
					mustDo(t, os.Mkdir(new, 0o700))
					return call()
				})
				s := d.open(t, w, Options{fs: w.hooked(t, rival)})
				mustEnqueue(t, s, "a", `1`)
				if batch {
					b, err := s.LoadPending(t.Context(), nil)
					if err != nil || len(b.Claims) != 0 || len(b.Skipped) != 1 || !errors.Is(b.Skipped[0].Err, ErrNotFile) {
						t.Errorf("batch %+v, %v", b, err)
					}
				} else {
					_, err := s.Load(t.Context(), "a", nil)
					wantError(t, "load", err, ErrNotFile, "a.processing")
				}
				d.wantNames(t, "a.json 1, a.processing", "")
			})
		}
		t.Run("takes the failed name", func(t *testing.T) {
			d := newTestDirs(t)
			rival := onEntries(func(old, new string, call func() error) error {
				mustWrite(t, new, `"other"`)
				return call()
			})
			s := d.open(t, w, Options{fs: w.hooked(t, rival)})
			writeClaimed(t, d, "a", `1`)
			before := d.tree(t)
			c := wantLoad(t, s, "a", "1")
			wantError(t, "fail", s.Fail(t.Context(), c), ErrAlreadyExists, "failed/a.json")
			mustDo(t, c.Close())
			d.wantNames(t, "a.processing 1", `a.json "other"`)
			mustDo(t, os.Remove(filepath.Join(d.failed, "a.json")))
			wantUnchanged(t, before, d.tree(t))
		})
	})
}

// Recovery completes if it does not need the denied call, and is deferred
// otherwise.
func TestRefusedRecovery(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		for _, fx := range interruptedFixtures {
			t.Run(fx.name, func(t *testing.T) {
				d := newTestDirs(t)
				fx.build(t, d)
				none := func(old, new string, call func() error) error {
					t.Errorf("a call was made from %s to %s", old, new)
					return call()
				}
				s := d.open(t, w, Options{fs: w.hookFS(t, none, none)})
				mustDo(t, fx.do(t.Context(), s))
				d.wantNames(t, fx.queue, fx.failed)
			})
		}
	})
}

// A failed directory on another filesystem cannot be reached by either route.
func TestFailedDirElsewhere(t *testing.T) {
	testrun.UseDisk(t)
	other, err := os.MkdirTemp("/dev/shm", "holdfast-")
	if err != nil {
		skip(t, "no second filesystem: "+err.Error())
	}
	t.Cleanup(func() { os.RemoveAll(other) })
	var localStat, otherStat syscall.Stat_t
	mustDo(t, syscall.Stat(t.TempDir(), &localStat), syscall.Stat(other, &otherStat))
	if localStat.Dev == otherStat.Dev {
		skip(t, "/dev/shm is on the same filesystem")
	}
	for _, w := range variants {
		t.Run(w.String(), func(t *testing.T) {
			d := newTestDirs(t)
			s := d.open(t, w, Options{FailedDir: other})
			d.failed = other
			mustEnqueue(t, s, "a", `1`)
			c := wantLoad(t, s, "a", `1`)
			before := d.tree(t)
			for range 2 {
				if err := wantRefusal(s.Fail(t.Context(), c), w.route, syscall.EXDEV); err != nil {
					t.Error(err)
				}
				if err := wantRefusal(s.FailID(t.Context(), "a"), w.route, syscall.EXDEV); err != nil {
					t.Error(err)
				}
				wantUnchanged(t, before, d.tree(t))
			}
			mustDo(t, s.Ack(t.Context(), c))
			d.wantNames(t, "", "")
		})
	}
}
