//go:build unix

package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// foreignLock is a valid or malformed lock file and the expected error.
type foreignLock struct {
	name     string
	make     func(t *testing.T, path string, now time.Time)
	want     error
	wantText []string // in the error, beside the file
	slow     bool     // the error is given at the end of a wait
}

// lockRecordAt gives a lock's text with more fields than the protocol's.
func lockRecordAt(t *testing.T, created time.Time, more map[string]any) string {
	t.Helper()
	r := map[string]any{"ownerToken": "token-of-another", "createdAt": created.Format(createdLayout)}
	for k, v := range more {
		r[k] = v
	}
	text, err := json.MarshalIndent(r, "", "  ")
	mustDo(t, err)
	return string(text) + "\n" + strings.Repeat("\t", 136) + "\n"
}

func lockWithText(text string) func(t *testing.T, path string, now time.Time) {
	return func(t *testing.T, path string, now time.Time) {
		mustWrite(t, path, text)
		mustDo(t, os.Chtimes(path, now, now))
	}
}

func lockWithOwner(age time.Duration, more map[string]any) func(t *testing.T, path string, now time.Time) {
	return func(t *testing.T, path string, now time.Time) {
		mustWrite(t, path, lockRecordAt(t, now.Add(-age), more))
	}
}

func lockMadeBy(f func(path string) error) func(t *testing.T, path string, now time.Time) {
	return func(t *testing.T, path string, _ time.Time) { mustDo(t, f(path)) }
}

func foreignLocks() []foreignLock {
	owner := []string{"owner token-of-another"}
	stale := func(age string) []string {
		return []string{"held by owner token-of-another", "for " + age, "not removed automatically"}
	}
	unread := []string{"an unknown owner", "for 30s", "not removed automatically"}
	return []foreignLock{
		{"our own pid, another token", lockWithOwner(0, map[string]any{"pid": os.Getpid()}), ErrLockStale, stale("30s"), true},
		{"a reused pid", lockWithOwner(0, map[string]any{"pid": os.Getppid()}), ErrLockStale, stale("30s"), true},
		{"a nonexistent pid", lockWithOwner(0, map[string]any{"pid": 1<<31 - 1}), ErrLockStale, stale("30s"), true},
		{"a nonexistent pid, a month old", lockWithOwner(720*time.Hour, map[string]any{"pid": 1<<31 - 1}), ErrLockStale, stale("720h0m0s"), false},
		{"a future time", lockWithOwner(-time.Hour, nil), ErrLockTimeout, owner, true},
		{"empty", lockWithText(""), ErrLockStale, unread, true},
		{"zeros", lockWithText(strings.Repeat("\x00", 200)), ErrLockStale, unread, true},
		{"cut", lockWithText("{\n  \"ownerToken\": \"token-of-an"), ErrLockStale, unread, true},
		{"invalid JSON", lockWithText("held by me"), ErrLockStale, unread, true},
		{"unrelated JSON", lockWithText("[1]"), ErrLockStale, unread, true},
		{"no time", lockWithText(`{"ownerToken":"token-of-another"}`), ErrLockStale, stale("30s"), true},
		{"an invalid time", lockWithText(`{"ownerToken":"token-of-another","createdAt":"yesterday"}`), ErrLockStale, stale("30s"), true},
		{"no owner", lockWithText(`{"createdAt":7}`), ErrLockStale, unread, true},
		{"huge", func(t *testing.T, path string, now time.Time) {
			lockWithText(strings.Repeat(" ", 3<<20))(t, path, now.Add(-time.Hour))
		}, ErrLockStale, []string{"an unknown owner", "for 1h0m0s"}, false},
		{"directory", lockMadeBy(func(path string) error { return os.Mkdir(path, 0o700) }), ErrNotFile, nil, false},
		{"symlink", lockMadeBy(func(path string) error { return os.Symlink("elsewhere", path) }), ErrNotFile, nil, false},
		{"FIFO", lockMadeBy(func(path string) error { return syscall.Mkfifo(path, 0o600) }), ErrNotFile, nil, false},
		{"reclaim without a lock", reclaimMadeBy(func(path string) error { return os.WriteFile(path, nil, 0o600) }), ErrLockTimeout, nil, true},
		{"reclaim, a directory", reclaimMadeBy(func(path string) error { return os.Mkdir(path, 0o700) }), ErrLockTimeout, nil, true},
		{"reclaim, a dangling symlink", reclaimMadeBy(func(path string) error { return os.Symlink("nowhere", path) }), ErrLockTimeout, nil, true},
		{"reclaim beside a stale lock", func(t *testing.T, path string, now time.Time) {
			lockWithOwner(time.Hour, nil)(t, path, now)
			mustWrite(t, path+reclaimSuffix, "")
		}, ErrLockTimeout, owner, true},
	}
}

func reclaimMadeBy(f func(path string) error) func(t *testing.T, path string, now time.Time) {
	return lockMadeBy(func(path string) error { return f(path + reclaimSuffix) })
}

// A lock is never removed based on a PID. Waiters return by the deadline
// with its owner and age.
func TestForeignLocksAreNeverRemoved(t *testing.T) {
	t.Parallel()
	for n, lock := range foreignLocks() {
		t.Run(lock.name, func(t *testing.T) {
			for i, w := range variants {
				if !exhaustive() && i != 0 && i != n%len(variants) {
					continue
				}
				clock := newFakeClock()
				d := newTestDirs(t)
				s := d.open(t, w, clock.on(Options{}))
				mustWrite(t, d.at("a.json"), `1`)
				writeClaimed(t, d, "c", `2`)
				c := wantLoad(t, s, "c", "2")
				for _, id := range []string{"a", "c"} {
					lock.make(t, d.at(namesOf(id).lock), clock.now())
				}
				before := d.tree(t)
				calls := []struct {
					name string
					do   func(ctx context.Context) error
				}{
					{"load", func(ctx context.Context) error { _, err := s.Load(ctx, "a", nil); return err }},
					{"batch", func(ctx context.Context) error {
						b, err := s.LoadPending(ctx, &BatchOptions{Limit: 1})
						if len(b.Claims)+len(b.Skipped) > 0 {
							err = fmt.Errorf("got %d claims and %d skipped with error %w", len(b.Claims), len(b.Skipped), err)
						}
						return err
					}},
					{"ack", func(ctx context.Context) error { return s.Ack(ctx, c) }},
					{"ack by ID", func(ctx context.Context) error { return s.AckID(ctx, "c") }},
					{"fail", func(ctx context.Context) error { return s.Fail(ctx, c) }},
					{"fail by ID", func(ctx context.Context) error { return s.FailID(ctx, "a") }},
				}
				call := calls[i] // one call per variant keeps the test small
				began := clock.now()
				err := call.do(t.Context())
				wantError(t, call.name, err, lock.want, append([]string{lockPrefix}, lock.wantText...)...)
				var held *LockError
				if lock.want != ErrNotFile && (!errors.As(err, &held) || held.Lock.Stale() != (lock.want == ErrLockStale || strings.Contains(lock.name, "stale"))) {
					t.Errorf("%s: the lock is %+v", call.name, held)
				}
				// A batch waits for all its IDs together.
				if took := clock.now().Sub(began); took > lockTimeout || (took > 0) != lock.slow {
					t.Errorf("%s took %v, %d pauses", call.name, took, len(clock.slept))
				}
				wantUnchanged(t, before, d.tree(t))
				if i > 0 {
					continue
				}
				mustEnqueue(t, s, "a", `4`) // a producer is not held up, nor are other IDs
				mustEnqueue(t, s, "b", `3`)
				mustDo(t, s.Ack(t.Context(), wantLoad(t, s, "b", "3")))
				for _, id := range []string{"a", "c"} { // remove the locks as an operator would
					mustDo(t, os.RemoveAll(d.at(namesOf(id).lock)), os.RemoveAll(d.at(namesOf(id).lock+reclaimSuffix)))
				}
				mustDo(t, s.AckID(t.Context(), "c"), s.Ack(t.Context(), wantLoad(t, s, "a", "4")))
				d.wantNames(t, "", "")
			}
		})
	}
}

// IDs follow the npm package's rules for portable file names.
func TestIDRules(t *testing.T) {
	t.Parallel()
	s, d := newTestStore(t, variant{Auto, HardLink})
	for id, why := range map[string]string{
		"":                                "empty", // of Load; Enqueue makes one
		".":                               "begin with a dot",
		"..":                              "begin with a dot",
		".x":                              "begin with a dot",
		".fs-safe-retirements":            "begin with a dot",
		"a/b":                             "ASCII",
		`a\b`:                             "ASCII",
		"/a":                              "ASCII",
		"a b":                             "ASCII",
		"a\x00":                           "ASCII",
		"a\n":                             "ASCII",
		"C:a":                             "ASCII",
		"a:b":                             "ASCII",
		"a*":                              "ASCII",
		"\u00e9":                          "ASCII",
		"e\u0301":                         "ASCII",
		"\xff":                            "ASCII",
		"CON":                             "device",
		"con":                             "device",
		"nul.txt":                         "device",
		"NUL.":                            "device",
		"Aux.a.b":                         "device",
		"prn":                             "device",
		"com1":                            "device",
		"LPT9.x":                          "device",
		strings.Repeat("x", maxIDBytes+1): "244",
	} {
		for what, err := range map[string]error{
			"enqueue": func() error {
				if id == "" {
					return checkID(id)
				}
				_, err := s.Enqueue(t.Context(), id, []byte(`1`))
				return err
			}(),
			"load": func() error { _, err := s.Load(t.Context(), id, nil); return err }(),
			"ack":  s.AckID(t.Context(), id),
			"fail": s.FailID(t.Context(), id),
		} {
			wantError(t, what+" "+id, err, ErrInvalidPath, why)
		}
	}
	d.wantNames(t, "", "")
	accepted := []string{
		"a", "A", "x.", "a.json", "a.processing", "a.delivered", "a.tmp", "-", "_", "-a", "0", "COM0", "com10", "lpt", "CONx", "conin", "a.con",
		"state", "format", "status", "entry", strings.Repeat("x", maxIDBytes),
	}
	names := map[string]string{}
	for _, id := range accepted {
		if err := checkID(id); err != nil {
			t.Errorf("%q: %v", id, err)
		}
		n := namesOf(id)
		for _, name := range []string{n.pending, n.processing, n.delivered, n.lock, n.failed()} {
			if other, taken := names[name]; taken && other != id {
				t.Errorf("%q and %q collide at %s", id, other, name)
			}
			names[name] = id
			if len(name) > 255 {
				t.Errorf("%s has %d bytes", name, len(name))
			}
		}
	}
	for i, id := range accepted {
		mustEnqueue(t, s, id, fmt.Sprint(i))
	}
	for i, id := range accepted {
		c := wantLoad(t, s, id, fmt.Sprint(i))
		if i%2 == 0 {
			mustDo(t, s.Ack(t.Context(), c))
		} else {
			mustDo(t, s.Fail(t.Context(), c))
		}
	}
	d.wantNames(t, "", listFiles(t, d.failed))
	if st, err := s.Status(t.Context()); err != nil || st.Failed != len(accepted)/2 {
		t.Errorf("status %+v, %v", st, err)
	}
}

// Files that are not entries are ignored and preserved.
func TestStrayFilesArePreserved(t *testing.T) {
	kinds := map[string]func(path string) error{
		"directory": func(path string) error { return os.Mkdir(path, 0o700) },
		"symlink":   func(path string) error { return os.Symlink("../target", path) },
		"FIFO":      func(path string) error { return syscall.Mkfifo(path, 0o600) },
	}
	foreign := []string{
		"notes.txt", "README", ".hidden", ".x.json", "a b.json", "\u00e9.json", "con.json", "json", ".json", "processing", ".processing",
		lockPrefix + "short.lock", lockPrefix + strings.Repeat("g", 32) + ".lock", "x.json.bak", "x.JSON",
	}
	for kind, mk := range kinds {
		t.Run(kind, func(t *testing.T) {
			eachVariant(t, func(t *testing.T, w variant) {
				d := newTestDirs(t)
				ctx := t.Context()
				mustWrite(t, d.at("..", "target"), `7`)
				strays := []string{d.at("p.json"), d.at("c.processing"), d.at("d.delivered"), d.at("old.tmp"), filepath.Join(d.failed, "f.json")}
				for _, path := range strays {
					mustDo(t, mk(path))
				}
				for _, name := range foreign {
					mustWrite(t, d.at(name), `8`)
				}
				s := d.open(t, w, Options{})
				mustEnqueue(t, s, "f", `1`)
				before := d.tree(t)
				load := func(id string) error { _, err := s.Load(ctx, id, nil); return err }
				wantError(t, "load p", load("p"), ErrNotFound)
				wantError(t, "fail p", s.FailID(ctx, "p"), ErrNotFound)
				wantError(t, "ack p", s.AckID(ctx, "p"), ErrNotFile, "p.json")
				wantError(t, "load c", load("c"), ErrNotFile, "c.processing")
				wantError(t, "ack c", s.AckID(ctx, "c"), ErrNotFile, "c.processing")
				wantError(t, "fail c", s.FailID(ctx, "c"), ErrNotFile, "c.processing")
				wantError(t, "ack d", s.AckID(ctx, "d"), ErrNotFile, "d.delivered")
				wantError(t, "fail f", s.FailID(ctx, "f"), ErrNotFile, "f.json")
				wantUnchanged(t, before, d.tree(t))
				st, err := s.Status(ctx)
				st.Retirements = false
				if want := (Status{Pending: 1, Temporary: 1}); err != nil || st != want {
					t.Errorf("status %+v, %v; want %+v", st, err, want)
				}
				b, err := s.LoadPending(ctx, &BatchOptions{TempMaxAge: 1})
				if err != nil || len(b.Claims) != 1 || b.Claims[0].ID != "f" {
					t.Fatalf("batch %+v, %v", b, err)
				}
				if len(b.Skipped) != 1 || b.Skipped[0].ID != "c" {
					t.Errorf("skipped %+v, want c", b.Skipped)
				} else {
					wantError(t, "skipped", b.Skipped[0].Err, ErrNotFile, "c.processing")
				}
				mustDo(t, s.Ack(ctx, b.Claims[0]), os.RemoveAll(d.at(retirementsDir)))
				// All as before, but for the entry.
				var kept []string
				for line := range strings.Lines(before) {
					if !strings.HasPrefix(line, d.at("f.json")) && !strings.HasPrefix(line, d.at(retirementsDir)) {
						kept = append(kept, line)
					}
				}
				wantUnchanged(t, strings.Join(kept, ""), d.tree(t))
			})
		})
	}
}
