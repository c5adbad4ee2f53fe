//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func init() {
	roles["claim and die"] = claimAndDie
	roles["hold"] = holdRole
	roles["hold and run"] = holdAndRun
	roles["stay"] = stayRole
	roles["hold many"] = holdMany
}

// holdRole creates a holder in store args[0] and waits for stdin to close.
func holdRole(args []string) error {
	s, err := holdfast.Open(context.Background(), args[0], nil)
	if err != nil {
		return err
	}
	name, err := storetest.HoldNow(s)
	if err != nil {
		return err
	}
	fmt.Println(name)
	return stayRole(nil)
}

// stayRole prints "here" and waits for stdin to close.
func stayRole([]string) error {
	fmt.Println("here")
	_, err := io.Copy(io.Discard, os.Stdin)
	return err
}

// holdAndRun creates a holder in store args[0] and runs a command, which gets
// the holder's descriptor if args[1] is "inherits".
func holdAndRun(args []string) error {
	ctx := context.Background()
	s, err := holdfast.Open(ctx, args[0], nil)
	if err != nil {
		return err
	}
	file, err := filestore.Of(s).Holder(ctx)
	if err != nil {
		return err
	}
	name, err := storetest.HoldNow(s)
	if err != nil {
		return err
	}
	fmt.Println(name)
	exe, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(exe)
	cmd.Env = append(os.Environ(), testrun.RoleEnv+"=stay")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	if args[1] == "inherits" {
		cmd.ExtraFiles = []*os.File{file}
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	if err := file.Close(); err != nil {
		return err
	}
	return cmd.Wait()
}

// startHolder starts a child and returns its holder once it is ready.
func startHolder(t *testing.T, role string, args ...string) (*testrun.Process, disk.Token) {
	t.Helper()
	p := testrun.StartRole(t, role, args...)
	name, ok := disk.ParseToken(p.Line(t))
	if line := p.Line(t); !ok || line != "here" {
		t.Fatalf("holder %v, %v, %q", name, ok, line)
	}
	return p, name
}

// A holder is reported dead as soon as its process has been killed.
func TestKilledHolderIsDeadAtOnce(t *testing.T) {
	t.Parallel()
	b := osHolderFixture(t)
	checker := b.process(t)
	p, name := startHolder(t, "hold", b.dir)
	wantHolderDead(t, checker.Store, name, false)
	p.Kill(t)
	wantHolderDead(t, checker.Store, name, true)
	sweepHolders(t, checker.Store, name)
	b.wantFiles(t, name)
	sweepHolders(t, checker.Store)
	b.wantFiles(t)
	wantHolderDead(t, checker.Store, name, false)
}

// A command that inherits the descriptor keeps its killed parent's holder alive.
func TestInheritedHolder(t *testing.T) {
	for _, how := range []string{"inherits", "does not inherit"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			b := osHolderFixture(t)
			checker := b.process(t)
			p, name := startHolder(t, "hold and run", b.dir, how)
			wantHolderDead(t, checker.Store, name, false)
			// Cmd.Wait would close the pipes that the command still uses.
			mustDo(t, p.Cmd.Process.Kill())
			_, err := p.Cmd.Process.Wait()
			mustDo(t, err)
			wantHolderDead(t, checker.Store, name, how != "inherits")
			sweepHolders(t, checker.Store, name)
			b.wantFiles(t, name)
			mustDo(t, p.In.Close()) // the command ends
			b.awaitFree(t, name)
			wantHolderDead(t, checker.Store, name, true)
		})
	}
}

// Concurrent sweeps remove every dead holder's file and no live one's.
func TestHoldersWhileSweeping(t *testing.T) {
	t.Parallel()
	const processes, restarts = 8, 12
	b := osHolderFixture(t)
	checker := b.process(t)
	children := make([]*testrun.Process, processes)
	for i := range children {
		children[i] = testrun.StartRole(t, "hold many", b.dir, fmt.Sprint(restarts))
	}
	ended := make(chan error, processes)
	for _, p := range children {
		go func() {
			lines, err := p.Rest()
			if err == nil && (len(lines) != 1 || lines[0] != "done") {
				err = fmt.Errorf("the child printed %q", lines)
			}
			ended <- err
		}()
	}
	sweeps := 0
	for left := processes; left > 0; sweeps++ {
		select {
		case err := <-ended:
			if err != nil {
				t.Error(err)
			}
			left--
		default:
			sweepHolders(t, checker.Store)
		}
	}
	sweepHolders(t, checker.Store)
	b.wantFiles(t)
	t.Logf("%d holders were created and closed during %d sweeps", processes*restarts, sweeps)
}

// holdMany creates and closes args[1] holders in store args[0], one at a time.
func holdMany(args []string) error {
	restarts, err := strconv.Atoi(args[1])
	if err != nil {
		return err
	}
	other, err := holdfast.Open(context.Background(), args[0], nil)
	if err != nil {
		return err
	}
	for range restarts {
		p := &holderProcess{set: &liveness.Registry{}}
		if p.Store, err = holdfast.Open(context.Background(), args[0], storetest.Options(seam.Options{Holders: p.set})); err != nil {
			return err
		}
		name, err := storetest.HoldNow(p.Store)
		if err != nil {
			return err
		}
		for range 3 { // others sweep between
			if err := stillHolds(other, p, name); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		p.kill()
	}
	fmt.Println("done")
	return other.Close()
}

// stillHolds checks that the holder is alive and its path names the locked file.
func stillHolds(s *holdfast.Store, p *holderProcess, name disk.Token) error {
	return storetest.ProveUnderLock(s, func(v *liveness.Prover) error {
		if dead, err := v.Dead(name); dead || err != nil {
			return fmt.Errorf("dead: %v, %w", dead, err)
		}
		dir, err := storetest.Inside(s).Session.Handles.Namespace.OpenDir(disk.HoldersDir)
		if err != nil {
			return err
		}
		defer dir.Close()
		info, err := dir.Lstat(name.String())
		if err != nil {
			return err
		}
		if made := p.set.Get(p.HolderKey()); made != nil {
			if is, err := made.File.Info(); err != nil || is.Identity != info.Identity {
				return fmt.Errorf("the path names %v, locked is %v, %v", info.Identity, is.Identity, err)
			}
		}
		return nil
	})
}

// claimAndDie claims four messages, prints their receipts and kills itself.
func claimAndDie(args []string) error {
	s, err := holdfast.Open(context.Background(), args[0], nil)
	if err != nil {
		return err
	}
	for _, lease := range []time.Duration{queue.NoDeadline, time.Minute} {
		c, err := s.Claim(context.Background(), "mail", queue.ClaimOptions{Max: 2, Lease: lease})
		if err != nil {
			return err
		}
		for _, d := range c.Deliveries {
			fmt.Println(d.Receipt)
		}
	}
	faultfs.KillSelf()
	return nil
}

// A killed process's leases are reaped at once, with or without a deadline.
func TestReapAfterKill(t *testing.T) {
	s, dir := storetest.New(t, storetest.Options(seam.Options{Clock: storetest.FixedClock{At: seam.SystemClock{}.Now()}}))
	ctx := t.Context()
	mustDo(t, second(s.EnqueueBatch(ctx, "mail", storetest.Smalls(100))))
	lines, err := testrun.StartRole(t, "claim and die", dir).Rest()
	if testrun.KilledBy(err) != unix.SIGKILL || len(lines) != 4 {
		t.Fatalf("%v %q", err, lines)
	}
	st, err := s.Status(ctx, queue.StatusOptions{})
	if q := st.Queues["mail"]; err != nil || !st.Confirmed || q.Processing != 4 || q.Pending != 96 || q.Overdue != 0 {
		t.Fatalf("status: %+v %v", st, err)
	}
	back, err := s.Reap(ctx, queue.ReapOptions{})
	if err != nil || len(back) != 4 {
		t.Fatalf("reap: %+v %v", back, err)
	}
	for i, line := range lines {
		old, err := queue.ParseReceipt(line)
		mustDo(t, err)
		if b := back[i]; b.Cause != queue.ReapedByWorkerDeath || b.ID != old.ID || b.Attempt != old.Attempt || b.Expiries != 1 || b.FailedName != "" {
			t.Errorf("reaped %+v, want attempt %d of %s because its holder died", b, old.Attempt, old.ID)
		}
	}
	again := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 4})
	for i, line := range lines {
		old, _ := queue.ParseReceipt(line)
		d := again[i]
		if d.Receipt.ID != old.ID || d.Receipt.Generation != old.Generation || d.Receipt.Attempt != old.Attempt+1 || d.Expiries != 1 || d.Failures != 0 {
			t.Errorf("delivered again: %+v", d)
		}
		if err := s.Ack(ctx, old); !errors.Is(err, queue.ErrStale) {
			t.Errorf("the dead holder's receipt: %v", err)
		}
		if err := s.Ack(ctx, d.Receipt); err != nil {
			t.Error(err)
		}
	}
	if left, err := os.ReadDir(filepath.Join(dir, disk.NamespaceDir, disk.HoldersDir)); err != nil || len(left) != 1 {
		t.Errorf("holders/ has %v (%v), want our own only", left, err)
	}
}
