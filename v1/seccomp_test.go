//go:build linux

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/sandbox"
)

func init() {
	roles["fixtures under a filter"] = fixturesUnderFilter
	roles["lifecycle under a filter"] = lifecycleUnderFilter
	roles["refusal under a filter"] = refusalUnderFilter
}

// The system calls of each route.
const (
	linkCalls   = "link,linkat"
	renameCalls = "renameat2"
)

// seccompFilters puts the process under filters, written as "13:link,linkat;kill:renameat2",
// or "relative:1".
func seccompFilters(text string) error {
	for _, filter := range strings.Split(text, ";") {
		what, names, _ := strings.Cut(filter, ":")
		if what == "relative" {
			errno, err := strconv.Atoi(names)
			if err != nil {
				return err
			}
			return sandbox.RefuseRelative(relativeCalls, syscall.Errno(errno))
		}
		calls := sandbox.Known(strings.Split(names, ","))
		if what == "kill" {
			if err := sandbox.Kill(calls); err != nil {
				return err
			}
			continue
		}
		errno, err := strconv.Atoi(what)
		if err != nil {
			return err
		}
		if err := sandbox.Refuse(calls, syscall.Errno(errno)); err != nil {
			return err
		}
	}
	return nil
}

func refusing(calls string, errno syscall.Errno) string {
	return fmt.Sprintf("%d:%s", int(errno), calls)
}

// under runs a role in a filtered child process and requires success.
func (w variant) under(t *testing.T, role, filters string, args ...string) {
	t.Helper()
	args = append([]string{filters, string(w.mechanism), strconv.Itoa(int(w.route))}, args...)
	lines, err := start(t, role, args...).Rest()
	if err != nil || !slices.Equal(lines, []string{"done"}) {
		t.Errorf("%v under %s: %v (signal %v) %q", w, filters, err, killedBy(err), lines)
	}
}

// seccompVariant installs the filters and parses the arguments passed by under.
func seccompVariant(args []string) (variant, []string, error) {
	route, err := strconv.Atoi(args[2])
	if err != nil {
		return variant{}, nil, err
	}
	return variant{Mechanism(args[1]), Route(route)}, args[3:], seccompFilters(args[0])
}

// fixturesUnderFilter takes filters, a variant, the expected errno (0 for success)
// and one directory per fixture to run.
func fixturesUnderFilter(args []string) error {
	w, args, err := seccompVariant(args)
	if err != nil {
		return err
	}
	errno, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	var all sync.WaitGroup // overlap the syncs
	bases := args[1:]
	errs := make([]error, len(bases))
	for i, fx := range slices.Concat(refuseFixtures, interruptedFixtures)[:len(bases)] {
		all.Go(func() {
			if err := fixtureUnderFilter(w, fx, bases[i], i < len(refuseFixtures), syscall.Errno(errno)); err != nil {
				errs[i] = fmt.Errorf("%s: %w", fx.name, err)
			}
		})
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	fmt.Println("done")
	return nil
}

func fixtureUnderFilter(w variant, fx refuseFixture, base string, refused bool, errno syscall.Errno) error {
	s, err := Open(filepath.Join(base, "queue"), &Options{FailedDir: filepath.Join(base, "failed"), ClaimBy: w.route, Mechanism: w.mechanism})
	if err != nil {
		return err
	}
	defer s.Close()
	if !refused || errno == 0 {
		return fx.do(context.Background(), s)
	}
	for range 2 {
		if err := wantRefusal(fx.do(context.Background(), s), w.route, errno); err != nil {
			return err
		}
	}
	return nil
}

// seccompFixtures creates and snapshots each fixture's directories.
func seccompFixtures(t *testing.T, fixtures []refuseFixture) (dirs []testDirs, bases []string, trees []string) {
	t.Helper()
	for _, fx := range fixtures {
		d := newTestDirs(t)
		fx.build(t, d)
		dirs, bases, trees = append(dirs, d), append(bases, filepath.Dir(d.queue)), append(trees, d.tree(t))
	}
	return dirs, bases, trees
}

// When seccomp denies a route's call, operations that need it fail without
// changes. The other route's call is fatal, which proves there is no fallback.
func TestRefusedByKernel(t *testing.T) {
	sandbox.Need(t)
	eachVariant(t, func(t *testing.T, w variant) {
		calls, other := linkCalls, renameCalls
		if w.route == RenameNoReplace {
			calls, other = other, calls
		}
		for _, errno := range w.refusals() {
			t.Run(errno.Error(), func(t *testing.T) {
				fixtures := refuseFixtures
				if errno == w.refusals()[0] {
					fixtures = slices.Concat(refuseFixtures, interruptedFixtures)
				}
				dirs, bases, trees := seccompFixtures(t, fixtures)
				w.under(t, "fixtures under a filter", refusing(calls, errno)+";kill:"+other, append([]string{strconv.Itoa(int(errno))}, bases...)...)
				for i, fx := range fixtures {
					if i < len(refuseFixtures) {
						wantUnchanged(t, trees[i], dirs[i].tree(t))
						if errno != w.refusals()[0] {
							continue
						}
						mustDo(t, fx.do(t.Context(), dirs[i].open(t, w, Options{})))
					}
					dirs[i].wantNames(t, fx.queue, fx.failed)
				}
			})
		}
	})
}

// The no-replace route does everything where links are refused, whatever the errno.
func TestNoReplaceWithoutLinks(t *testing.T) {
	sandbox.Need(t)
	t.Parallel()
	for _, w := range variants[3:] {
		filters := []string{"kill:" + linkCalls}
		for _, errno := range slices.Compact(slices.Clone(linkErrnos)) {
			filters = append(filters, refusing(linkCalls, errno))
		}
		t.Run(w.String(), func(t *testing.T) {
			var histories sync.WaitGroup // overlap the syncs
			for _, filter := range filters {
				base := t.TempDir()
				histories.Go(func() { w.under(t, "lifecycle under a filter", filter, base) })
			}
			for i, filter := range filters {
				if i > 0 && w.mechanism != Auto {
					break
				}
				fixtures := slices.Concat(refuseFixtures, interruptedFixtures)
				dirs, bases, _ := seccompFixtures(t, fixtures)
				w.under(t, "fixtures under a filter", filter, append([]string{"0"}, bases...)...)
				for i, fx := range fixtures {
					dirs[i].wantNames(t, fx.queue, fx.failed)
				}
			}
			histories.Wait()
		})
	}
}

// No route makes a call that Android's filter forbids. HardLink uses neither
// renameat2 nor symlinks.
func TestForbiddenCallsAreNotMade(t *testing.T) {
	sandbox.Need(t)
	eachVariant(t, func(t *testing.T, w variant) {
		filters := "kill:" + strings.Join(sandbox.Android, ",") + ",symlink,symlinkat"
		if w.route == HardLink {
			filters += "," + renameCalls
		} else {
			filters += "," + linkCalls
		}
		w.under(t, "lifecycle under a filter", filters, t.TempDir())
	})
}

// Without descriptor-relative calls, Off and Auto work and Require fails.
func TestWithoutRelativeCalls(t *testing.T) {
	sandbox.Need(t)
	eachVariant(t, func(t *testing.T, w variant) {
		role := "lifecycle under a filter"
		if w.mechanism == Require {
			role = "refusal under a filter"
		}
		w.under(t, role, fmt.Sprintf("relative:%d", int(syscall.EPERM)), t.TempDir())
	})
}

// refusalUnderFilter takes filters, a variant, and an empty directory.
func refusalUnderFilter(args []string) error {
	w, args, err := seccompVariant(args)
	if err != nil {
		return err
	}
	for _, open := range []func(string, *Options) (*Store, error){Open, OpenOrCreate} {
		s, err := open(filepath.Join(args[0], "queue"), &Options{ClaimBy: w.route, Mechanism: w.mechanism})
		var link *LinkError
		if s != nil || !errors.Is(err, ErrHelperUnavailable) || !errors.Is(err, syscall.EPERM) || errors.As(err, &link) {
			return fmt.Errorf("got %v, want %v by %v", err, ErrHelperUnavailable, syscall.EPERM)
		}
	}
	if made, err := os.ReadDir(args[0]); err != nil || len(made) > 0 {
		return fmt.Errorf("made %v, %v", made, err)
	}
	fmt.Println("done")
	return nil
}

// relativeCalls name something in a directory by its descriptor.
var relativeCalls = []string{"newfstatat", "fstatat64", "openat", "mkdirat", "unlinkat", "renameat", "renameat2", "linkat", "fchmodat"}

// lifecycleUnderFilter takes filters, a variant, and an empty directory.
func lifecycleUnderFilter(args []string) error {
	w, args, err := seccompVariant(args)
	if err != nil {
		return err
	}
	if err := runLifecycle(context.Background(), w, args[0]); err != nil {
		return err
	}
	fmt.Println("done")
	return nil
}

// runLifecycle exercises every store operation under base.
func runLifecycle(ctx context.Context, w variant, base string) error {
	queue, failed := filepath.Join(base, "new", "queue"), filepath.Join(base, "new", "failed")
	var s *Store
	var c *Claim
	var b Batch
	step := func(id, payload string) func() error {
		return func() (err error) {
			if c, err = s.Load(ctx, id, nil); err == nil && string(c.Payload) != payload {
				err = fmt.Errorf("loaded %s", c.Payload)
			}
			return err
		}
	}
	enqueue := func(id, payload string) func() error {
		return func() error { _, err := s.Enqueue(ctx, id, []byte(payload)); return err }
	}
	migrate := func(_ context.Context, _ string, payload []byte) ([]byte, error) {
		return []byte("[" + string(payload) + "]"), nil
	}
	for _, l := range []struct {
		name string
		do   func() error
	}{
		{"create", func() (err error) {
			s, err = OpenOrCreate(queue, &Options{FailedDir: failed, ClaimBy: w.route, Mechanism: w.mechanism})
			return err
		}},
		{"enqueue", enqueue("a", `1`)},
		{"enqueue without an ID", enqueue("", `2`)},
		{"replace", enqueue("a", `3`)},
		{"load", step("a", "3")},
		{"enqueue behind a claim", enqueue("a", `4`)},
		{"ack", func() error { return s.Ack(ctx, c) }},
		{"load the next", step("a", "4")},
		{"fail", func() error { return s.Fail(ctx, c) }},
		{"fail by ID", func() error { return errors.Join(enqueue("b", `5`)(), s.FailID(ctx, "b")) }},
		{"fail when the failed name is taken", func() error {
			if err := errors.Join(enqueue("b", `6`)(), step("b", "6")()); err != nil {
				return err
			}
			if err := s.Fail(ctx, c); !errors.Is(err, ErrAlreadyExists) {
				return fmt.Errorf("got %v, want %v", err, ErrAlreadyExists)
			}
			return s.Ack(ctx, c)
		}},
		{"leave a temporary file", func() error { return os.WriteFile(filepath.Join(queue, "x.tmp"), nil, 0o600) }},
		{"batch", func() (err error) {
			if b, err = s.LoadPending(ctx, &BatchOptions{Migrate: migrate, TempMaxAge: time.Nanosecond}); err == nil && len(b.Claims) != 1 {
				err = fmt.Errorf("%d claims", len(b.Claims))
			}
			return err
		}},
		{"ack by ID", func() error { return errors.Join(s.AckID(ctx, b.Claims[0].ID), b.Claims[0].Close()) }},
		{"status", func() error {
			st, err := s.Status(ctx)
			if st.Retirements = false; err == nil && st != (Status{Failed: 2}) {
				err = fmt.Errorf("status %+v", st)
			}
			return err
		}},
		{"close", func() error { return s.Close() }},
	} {
		if err := l.do(); err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
	}
	return nil
}
