//go:build unix

package holdfast_test

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// A missing or irregular holder file proves no death and is not swept.
func TestIrregularHolderFiles(t *testing.T) {
	b := osHolderFixture(t)
	name := func(i byte) disk.Token { return disk.Token{0: i, 15: 1} }
	mustDo(t,
		os.Mkdir(b.at(name(2).String()), 0o700),
		os.Symlink("nowhere", b.at(name(3).String())),
		unix.Mkfifo(b.at(name(4).String()), 0o600),
		os.WriteFile(b.at(name(5).String()), nil, 0o600),
		os.Link(b.at(name(5).String()), b.at(name(6).String())),
		os.Symlink(name(5).String(), b.at(name(7).String())),
		os.WriteFile(b.at("notes"), nil, 0o600),
		os.WriteFile(b.at(strings.ToUpper(name(8).String())), nil, 0o600),
	)
	before := b.files(t)
	p := b.process(t)
	for _, c := range []struct {
		name disk.Token
		what string
	}{
		{disk.Token{}, "nobody"}, {name(1), "missing"}, {name(2), "a directory"}, {name(3), "a dangling link"}, {name(4), "a FIFO"},
		{name(5), "two links"}, {name(6), "the other link"}, {name(7), "a link"},
	} {
		if dead, err := holderDead(p.Store, c.name); dead || err != nil {
			t.Errorf("%s: %v, %v", c.what, dead, err)
		}
	}
	sweepHolders(t, p.Store)
	if after := b.files(t); !slices.Equal(after, before) {
		t.Errorf("a sweep left %q of %q", after, before)
	}

	var report filestore.Report
	mustDo(t, verifyHolders(storetest.Inside(p.Store).Session.Handles, &report))
	var got []string
	for _, f := range report.Faults {
		got = append(got, f.File+" "+f.Reason)
	}
	want := []string{disk.HoldersDir + "/" + strings.ToUpper(name(8).String()) + " does not belong to the store"}
	for i := byte(2); i <= 7; i++ {
		want = append(want, fmt.Sprintf("%s/%s is not a regular file with one hard link", disk.HoldersDir, name(i)))
	}
	want = append(want, disk.HoldersDir+"/notes does not belong to the store")
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("Verify reported\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	mustDo(t, os.RemoveAll(b.at()), os.Mkdir(b.at(), 0o700))
}

func TestSweepIsRemembered(t *testing.T) {
	b := simHolderFixture(t)
	p := b.process(t)
	mustHold(t, p.Store)
	sweepHolders(t, p.Store)
	if p.Swept() == "" {
		t.Error("the handle did not record its sweep")
	}
}

// A dead holder's file is the only proof of its death, so it must stay until the
// commit that reaps its leases is durable.
func TestSweepWaitsForTheCommit(t *testing.T) {
	d, s, w := wrappedSimStore(t)
	p := d.Process()
	other, err := holdfast.Open(t.Context(), simDir, storetest.SimOptions(p))
	mustDo(t, err)
	mustEnqueue(t, other, "mail", small("a"))
	mustClaim(t, other, "mail", queue.ClaimOptions{Lease: queue.NoDeadline})
	p.Kill()
	_ = other.Close()

	w.Arm(faultfs.FailMatching(storetest.IsStateSync, syscall.EIO, 1))
	if _, err := s.Reap(t.Context(), queue.ReapOptions{}); !errors.Is(err, syscall.EIO) {
		t.Fatal(err)
	}
	back, err := s.Reap(t.Context(), queue.ReapOptions{})
	if err != nil || len(back) != 1 || back[0].Cause != queue.ReapedByWorkerDeath {
		t.Errorf("second Reap = %+v, %v; want one lease of a dead holder", back, err)
	}
}

// A reaped lease does not protect its holder's file from a sweep. If Extend kept
// such a holder, the lease could be neither reaped nor taken over.
func TestExtendAfterReapKeepsOnlyALiveHolder(t *testing.T) {
	for _, holder := range []string{"alive", "dead", "swept"} {
		t.Run(holder, func(t *testing.T) {
			ctx, b := t.Context(), osHolderFixture(t)
			first, second := b.process(t), b.process(t)
			mustEnqueue(t, first.Store, "mail", small("a"))
			d, err := first.Load(ctx, "mail", "a", queue.LoadOptions{})
			mustDo(t, err)
			_, err = second.Reap(ctx, queue.ReapOptions{Receipt: &d.Receipt})
			mustDo(t, err)
			if holder != "alive" {
				first.set.CloseAll()
			}
			if holder == "swept" {
				sweepHolders(t, second.Store)
			}
			_, err = second.Extend(ctx, d.Receipt, queue.NoDeadline)
			mustDo(t, err)

			first.set.CloseAll()
			reaped, err := second.Reap(ctx, queue.ReapOptions{})
			mustDo(t, err)
			if got, want := len(reaped) == 1, holder == "alive"; got != want {
				t.Errorf("reaped = %t, want %t", got, want)
			}
			_, err = second.Load(ctx, "mail", "a", queue.LoadOptions{})
			mustDo(t, err)
		})
	}
}
