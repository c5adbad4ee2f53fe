//go:build unix

package hostile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func init() { roles["short of descriptors"] = shortOfDescriptors }

// Each call runs with 0, 1, 2... free descriptors. It must return EMFILE with a
// file name, change and leak nothing, and succeed once the limit is lifted. The
// limit is per process, so each call runs in a child.
func TestDescriptorsRunOut(t *testing.T) {
	t.Parallel()
	for _, act := range descriptorCalls {
		t.Run(act.name, func(t *testing.T) {
			testrun.Sample(t, 3)
			t.Parallel()
			dir := t.TempDir()
			lines, err := testrun.StartRole(t, "short of descriptors", act.name, dir).Rest()
			if err != nil {
				t.Fatalf("%v %q", err, lines)
			}
			if len(lines) < act.least {
				t.Errorf("got %d EMFILE errors, want at least %d: %q", len(lines), act.least, lines)
			}
			for _, line := range lines {
				if !strings.Contains(line, "too many open files") {
					t.Errorf("%q", line)
				}
			}
			stores, err := filepath.Glob(dir + "/*")
			mustDo(t, err)
			for _, store := range stores {
				storetest.MustVerify(t, store)
			}
		})
	}
}

type descriptorCall struct {
	name  string
	least int // minimum number of EMFILE failures
	do    func(ctx context.Context, dir string, s *holdfast.Store, held queue.Receipt) error
}

var descriptorCalls = []descriptorCall{
	{"create", 4, func(ctx context.Context, dir string, _ *holdfast.Store, _ queue.Receipt) error {
		s, err := holdfast.Create(ctx, dir+"-new", nil)
		switch { // the previous attempt may have made progress
		case errors.Is(err, holdfast.ErrInterruptedInit):
			s, err = holdfast.ResumeCreate(ctx, dir+"-new", nil)
		case errors.Is(err, queue.ErrExists):
			s, err = holdfast.Open(ctx, dir+"-new", nil)
		}
		return closing(s, err)
	}},
	{"open", 5, func(ctx context.Context, dir string, _ *holdfast.Store, _ queue.Receipt) error {
		return closing(holdfast.Open(ctx, dir, nil))
	}},
	{"open read-only", 5, func(ctx context.Context, dir string, _ *holdfast.Store, _ queue.Receipt) error {
		return closing(holdfast.OpenReadOnly(ctx, dir, nil))
	}},
	{"verify", 6, func(ctx context.Context, dir string, _ *holdfast.Store, _ queue.Receipt) error {
		return second(holdfast.VerifyDir(ctx, dir, nil, filestore.VerifyOptions{}))
	}},
	{"enqueue", 3, func(ctx context.Context, _ string, s *holdfast.Store, _ queue.Receipt) error {
		return second(s.Enqueue(ctx, "mail", small("new")))
	}},
	{"claim", 3, func(ctx context.Context, _ string, s *holdfast.Store, _ queue.Receipt) error {
		c, err := s.Claim(ctx, "mail", queue.ClaimOptions{Max: 5})
		if err == nil && (len(c.Damaged) > 0 || len(c.Deliveries) != 2) {
			err = fmt.Errorf("claimed %+v, want b and c", c)
		}
		return err
	}},
	{"ack", 0, func(ctx context.Context, _ string, s *holdfast.Store, held queue.Receipt) error {
		return s.Ack(ctx, held)
	}},
	{"fail", 0, func(ctx context.Context, _ string, s *holdfast.Store, held queue.Receipt) error {
		return second(s.Fail(ctx, held, queue.FailOptions{Error: "no"}))
	}},
	{"status", 1, func(ctx context.Context, _ string, s *holdfast.Store, _ queue.Receipt) error {
		return second(filestore.Of(s).Inspect(ctx, filestore.InspectOptions{Orphans: true}))
	}},
	{"show", 2, func(ctx context.Context, _ string, s *holdfast.Store, _ queue.Receipt) error {
		return second(s.Show(ctx, queue.Ref{Queue: "mail", ID: "b"}))
	}},
	{"recover", 2, func(ctx context.Context, dir string, s *holdfast.Store, _ queue.Receipt) error {
		return second(s.Recover(ctx))
	}},
}

// shortOfDescriptors prints each EMFILE error. Arguments: call name, directory.
func shortOfDescriptors(args []string) error {
	ctx := context.Background()
	if r, w, err := os.Pipe(); err != nil { // make the runtime open its poller first
		return err
	} else if err := errors.Join(r.Close(), w.Close()); err != nil {
		return err
	}
	for _, act := range descriptorCalls {
		if act.name != args[0] {
			continue
		}
		for n := 0; ; n++ {
			open := countOpen()
			enough, err := act.short(ctx, filepath.Join(args[1], fmt.Sprint("store", n)), n)
			if now := countOpen(); err == nil && now > open {
				err = fmt.Errorf("with %d descriptors: %d are left open, %d were before", n, now, open)
			}
			if enough || err != nil {
				return err
			}
		}
	}
	return fmt.Errorf("unknown action %q", args[0])
}

// short makes the call with n free descriptors and reports whether it succeeded.
func (act descriptorCall) short(ctx context.Context, dir string, n int) (enough bool, err error) {
	o := storetest.Options(seam.Options{Holders: &liveness.Registry{}})
	s, err := holdfast.Create(ctx, dir, o)
	if err != nil {
		return false, err
	}
	defer storetest.Seams(o).Holders.CloseAll()
	defer s.Close()
	if _, err := s.EnqueueBatch(ctx, "mail", []queue.Message{small("a"), small("b"), small("c")}); err != nil {
		return false, err
	}
	held, err := s.Load(ctx, "mail", "a", queue.LoadOptions{WithoutHolder: true})
	if err != nil {
		return false, err
	}
	before, err := storetest.DumpStore(s)
	if err != nil {
		return false, err
	}
	if act.name == "recover" {
		if err := storetest.LeaveDeadOwner(dir); err != nil {
			return false, err
		}
	}
	restore, err := limitDescriptors(n)
	if err != nil {
		return false, err
	}
	err = act.do(ctx, dir, s, held.Receipt)
	if e := restore(); e != nil {
		return false, e
	}
	if err == nil {
		return true, nil
	}
	var named *fsguard.Error
	if !errors.Is(err, unix.EMFILE) || !errors.As(err, &named) || named.Name == "" {
		return false, fmt.Errorf("with %d descriptors: %w, want EMFILE and a name", n, err)
	}
	fmt.Println(err)
	if act.name != "recover" {
		if after, err := storetest.DumpStore(s); err != nil || after != before {
			return false, fmt.Errorf("with %d descriptors: %v, found\n%swas\n%s", n, err, after, before)
		}
	}
	if err := act.do(ctx, dir, s, held.Receipt); err != nil {
		return false, fmt.Errorf("again, after a try with %d descriptors: %w", n, err)
	}
	return false, nil
}

// maxDescriptor exceeds every descriptor number in the child.
const maxDescriptor = 256

func isOpen(fd int) bool {
	_, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
	return err == nil
}

func countOpen() (count int) {
	for fd := range maxDescriptor {
		if isOpen(fd) {
			count++
		}
	}
	return count
}

// limitDescriptors sets RLIMIT_NOFILE so that exactly n more descriptors can be
// opened.
func limitDescriptors(n int) (restore func() error, err error) {
	var was unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &was); err != nil {
		return nil, err
	}
	limit := 0
	for free := -1; limit < maxDescriptor; limit++ {
		if isOpen(limit) {
			continue
		}
		if free++; free == n {
			break
		}
	}
	now := was
	setCur(&now.Cur, limit)
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &now); err != nil {
		return nil, err
	}
	return func() error { return unix.Setrlimit(unix.RLIMIT_NOFILE, &was) }, nil
}

// setCur sets the soft limit, which is signed on some systems.
func setCur[T int64 | uint64](cur *T, limit int) { *cur = T(limit) }
