//go:build linux

package fulldisk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/mount"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// fullFilesystem is a filesystem that a test can fill.
type fullFilesystem struct {
	mount.Kind
	errno unix.Errno

	// inside, if set, creates a subdirectory with a quota.
	inside func(t *testing.T, dir string) string

	// mayRefuse marks copy-on-write filesystems, where the reserve may not suffice
	// to settle a message.
	mayRefuse bool
}

var fullFilesystems = []fullFilesystem{
	{Kind: mount.Ext4.Sized(16 << 20), errno: unix.ENOSPC},
	{Kind: smallTmpfs(), errno: unix.ENOSPC},
	{Kind: mount.XFS, errno: unix.ENOSPC},
	{Kind: mount.Btrfs, errno: unix.ENOSPC, mayRefuse: true},
	{Kind: quotaBtrfs(), errno: unix.EDQUOT, inside: limitedTree, mayRefuse: true},
}

func smallTmpfs() mount.Kind {
	k := mount.Tmpfs
	k.Options = "size=4m,mode=755"
	return k
}

func quotaBtrfs() mount.Kind {
	k := mount.Btrfs
	k.Name = "btrfs-quota"
	return k
}

// limitedTree creates a btrfs subvolume with a quota.
func limitedTree(t *testing.T, dir string) string {
	t.Helper()
	in := filepath.Join(dir, "limited")
	for _, args := range [][]string{
		{"quota", "enable", dir},
		{"subvolume", "create", in},
		{"qgroup", "limit", "12M", in},
	} {
		if out, err := exec.CommandContext(t.Context(), "btrfs", args...).CombinedOutput(); err != nil {
			t.Fatalf("btrfs %q: %v\n%s", args, err, out)
		}
	}
	return in
}

// fullMargins are the bytes that are left free.
var fullMargins = []int64{0, 4 << 10, 20 << 10, 64 << 10, 160 << 10, 512 << 10}

// On a real full disk every claim can be settled, and enqueues work again once
// there is space.
func TestFullFilesystem(t *testing.T) {
	testrun.NeedFull(t, "mounts filesystems")
	var kinds []mount.Kind
	of := map[string]fullFilesystem{}
	for _, f := range fullFilesystems {
		kinds = append(kinds, f.Kind)
		of[f.Name] = f
	}
	storetest.OnFilesystems(t, kinds, func(t *testing.T, k mount.Kind) {
		f := of[k.Name]
		dir := mount.NewWorkspace(t).Mount(k).Dir
		if f.inside != nil {
			mount.NeedTool(t, "btrfs")
			dir = f.inside(t, dir)
		}
		for _, margin := range storetest.SampleOf(fullMargins) {
			t.Run(fmt.Sprint(margin), func(t *testing.T) { f.checkWithMargin(t, dir, margin) })
		}
	})
}

// checkWithMargin claims messages, leaves margin bytes free and settles them.
func (f fullFilesystem) checkWithMargin(t *testing.T, dir string, margin int64) {
	ctx := t.Context()
	o := &holdfast.Options{MinFreeBytes: -1}
	set := storetest.OwnHolders(&o)
	defer set.CloseAll()
	at := filepath.Join(dir, fmt.Sprint("store", margin))
	s, err := holdfast.Create(ctx, at, o)
	mustDo(t, err)
	defer s.Close()
	mustEnqueue(t, s, "mail", storetest.Smalls(14)...)
	held := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 12, Lease: queue.NoDeadline})
	filler := filepath.Join(dir, "filler")
	fill(t, filler, margin)

	accepted := 0
	for err = nil; err == nil; accepted++ {
		if accepted > 4096 {
			t.Fatal("the disk never filled up")
		}
		_, err = s.Enqueue(ctx, "mail", small(fmt.Sprint("more", accepted)))
	}
	accepted--
	if !errors.Is(err, queue.ErrFull) || !errors.Is(err, f.errno) {
		t.Errorf("enqueue: %v, want %v and %v", err, queue.ErrFull, f.errno)
	}
	refused := 0
	for i, d := range held {
		err := settleNth(t, s, i, d.Receipt)
		if f.mayRefuse && errors.Is(err, f.errno) && !errors.Is(err, queue.ErrUncertain) {
			refused++
			err = settleLater(t, s, filler, i, d.Receipt)
		}
		if err != nil {
			t.Errorf("settling number %d: %v", i, err)
		}
	}
	t.Logf("%d enqueues accepted, %d of %d settlements refused", accepted, refused, len(held))
	f.mustHold(t, s, accepted)

	// MinFreeBytes refuses the enqueue before the filesystem does.
	if refused == 0 && f.inside == nil {
		floor, err := holdfast.Open(ctx, at, nil)
		mustDo(t, err)
		defer floor.Close()
		_, err = floor.Enqueue(ctx, "mail", small("below"))
		if f.mayRefuse && errors.Is(err, holdfast.ErrStaleLock) {
			// Only s knows that its commit finished. It must still work below.
			t.Log("there was no space to blank the owner record")
		} else if !errors.Is(err, queue.ErrFull) || errors.Is(err, f.errno) {
			t.Errorf("enqueue below MinFreeBytes: %v", err)
		}
	}
	if err := os.Remove(filler); refused == 0 && err != nil {
		t.Fatal(err)
	}
	mustEnqueue(t, s, "mail", small("again"))
	f.mustHold(t, s, accepted+1)
	if info, err := os.Stat(filepath.Join(at, disk.NamespaceDir, disk.ReserveFile)); err != nil || info.Size() < disk.MinReserveFile {
		t.Errorf("the reserve: %v, %v", info, err)
	}
	mustDo(t, os.RemoveAll(at))
}

func settleNth(t *testing.T, s *holdfast.Store, n int, r queue.Receipt) (err error) {
	switch n % 3 {
	case 0:
		err = s.Ack(t.Context(), r)
	case 1:
		_, err = s.Fail(t.Context(), r, queue.FailOptions{Error: "a full disk"})
	case 2:
		err = s.Release(t.Context(), r, queue.ReleaseOptions{})
	}
	return err
}

func settleLater(t *testing.T, s *holdfast.Store, filler string, n int, r queue.Receipt) error {
	if err := os.Remove(filler); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return settleNth(t, s, n, r)
}

// mustHold checks the counts after the twelve claims were settled.
func (f fullFilesystem) mustHold(t *testing.T, s *holdfast.Store, accepted int) {
	t.Helper()
	st, err := s.Status(t.Context(), queue.StatusOptions{Queues: []string{"mail"}})
	q := st.Queues["mail"]
	if err != nil || q.Pending != uint64(6+accepted) || q.Processing != 0 || q.Failed != 4 || q.Counters.Completed != 4 {
		t.Errorf("status: %+v, %v", q, err)
	}
	r, err := filestore.Of(s).Verify(t.Context(), filestore.VerifyOptions{})
	if err != nil || !r.OK || !r.Confirmed || r.Temps != 0 {
		t.Errorf("verify: %+v, %v", r, err)
	}
}

// fill allocates all free space except margin bytes.
func fill(t *testing.T, path string, margin int64) {
	t.Helper()
	f, err := os.Create(path)
	mustDo(t, err)
	defer f.Close()
	size := allocateAll(t, f)
	if size < margin {
		t.Fatalf("only %d bytes to fill", size)
	}
	mustDo(t, f.Truncate(size-margin), f.Sync())
}

// allocateAll extends f over all free blocks and returns its size.
func allocateAll(t *testing.T, f *os.File) int64 {
	t.Helper()
	size, err := f.Seek(0, io.SeekEnd)
	mustDo(t, err)
	for chunk := int64(64 << 20); chunk >= 512; {
		err := unix.Fallocate(int(f.Fd()), 0, size, chunk)
		switch {
		case err == nil:
			size += chunk
		case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
			chunk /= 2
		default:
			t.Fatal(err)
		}
	}
	return size
}
