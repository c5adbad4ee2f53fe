//go:build unix

package storetest

import (
	"context"
	crand "crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
)

// HoldNow makes the holder, as a claim would.
func HoldNow(s *holdfast.Store) (name disk.Token, err error) {
	err = Inside(s).Write(context.Background(), func(handles *disk.Handles, _ *core.Tx) (err error) {
		name, err = Inside(s).Holder(handles)
		return err
	})
	return name, err
}

// ProveUnderLock runs f with a prover, under the lock.
func ProveUnderLock(s *holdfast.Store, f func(v *liveness.Prover) error) error {
	return Inside(s).Write(context.Background(), func(handles *disk.Handles, _ *core.Tx) error {
		p := Inside(s).NewProver(handles)
		defer p.Close()
		return f(p)
	})
}

// ExternalLock accesses the transfer lock without a Store.
type ExternalLock struct{ File *os.File }

func OpenLock(t testing.TB, dir string) ExternalLock {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(dir, disk.NamespaceDir, disk.LockFile), os.O_RDWR, 0)
	Must(t, err)
	t.Cleanup(func() { f.Close() })
	return ExternalLock{f}
}

func (o ExternalLock) Lock(t testing.TB) {
	t.Helper()
	Must(t, unix.Flock(int(o.File.Fd()), unix.LOCK_EX))
}

func (o ExternalLock) Unlock(t testing.TB) {
	t.Helper()
	Must(t, unix.Flock(int(o.File.Fd()), unix.LOCK_UN))
}

func (o ExternalLock) Record(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile(o.File.Name())
	Must(t, err)
	return string(text)
}

// probeLock locks file args[0] and prints "taken", or "held" if "try" fails.
func probeLock(args []string) error {
	f, err := os.OpenFile(args[0], os.O_RDWR, 0)
	if err != nil {
		return err
	}
	how := unix.LOCK_EX
	if args[1] == "try" {
		how |= unix.LOCK_NB
	}
	switch err := unix.Flock(int(f.Fd()), how); err {
	case nil:
		fmt.Println("taken")
	case unix.EWOULDBLOCK:
		fmt.Println("held")
	default:
		return err
	}
	return nil
}

// Probe runs probeLock in a child. how is "try" or "wait".
func (o ExternalLock) Probe(t testing.TB, how string) string {
	t.Helper()
	p := testrun.StartRole(t, "probe the lock", o.File.Name(), how)
	lines, err := p.Rest()
	if err != nil || len(lines) != 1 {
		t.Fatalf("probe: %v %q", err, lines)
	}
	return lines[0]
}

// LeaveDeadOwner writes the files of a writer that died in a commit.
func LeaveDeadOwner(dir string) error {
	tok, err := disk.NewToken(crand.Reader)
	if err != nil {
		return err
	}
	space := filepath.Join(dir, disk.NamespaceDir)
	record := disk.EncodeOwner(disk.NewOwner(tok, seam.SystemClock{}.Now()))
	return errors.Join(os.WriteFile(filepath.Join(space, disk.LockFile), record, 0o600),
		os.WriteFile(filepath.Join(space, disk.StateTemp(tok)), []byte("cut o"), 0o600))
}
