//go:build unix

package doctor

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/moby/sys/mountinfo"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
)

// A healthy disk causes warnings only for features that the simulation lacks.
func TestHealthyDisk(t *testing.T) {
	_, p := simulated(t)
	r := examineDir(t, on(p), "/home")
	if r.Verdict() != severityOK {
		t.Errorf("%s: %s; %s", r.Verdict(), checksWith(r, severityFail), checksWith(r, severityWarning))
	}
	if watch, _ := r.Check("watch"); watch.Outcome != outcomeError {
		t.Errorf("watch: %+v", watch)
	}
	if m := r.Mechanisms; m.Lock != "flock" || m.Publish == "" || !strings.Contains(m.Leases, "boot") || m.V1 != "link" {
		t.Errorf("mechanisms: %+v", r.Mechanisms)
	}
	if names := left(t, p, "/home"); len(names) != 0 || p.Open() != 0 {
		t.Errorf("left behind: %v, %d descriptors", names, p.Open())
	}
}

// Each fault yields the expected verdict and errno, and leaves no scratch
// directory.
func TestFaultsChangeTheVerdict(t *testing.T) {
	disk := func(set func(*simfs.Disk)) func(*testing.T) machine {
		return func(t *testing.T) machine {
			d, p := simulated(t)
			set(d)
			return on(p)
		}
	}
	failing := func(op fsguard.Op, err error) func(*testing.T) machine {
		return func(t *testing.T) machine {
			_, p := simulated(t)
			return on(faultfs.Wrap(p, faultfs.FailMatching(func(o fsguard.Op, path string) bool {
				return o == op && strings.Contains(path, scratchPrefix)
			}, err, 0)))
		}
	}
	changed := func(change func(*machine)) func(*testing.T) machine {
		return func(t *testing.T) machine {
			_, p := simulated(t)
			m := on(p)
			change(&m)
			return m
		}
	}
	mounted := func(options string) func(*testing.T) machine {
		return changed(func(m *machine) {
			m.Mounts = func() ([]*mountinfo.Info, error) {
				return []*mountinfo.Info{rootMount, {Mountpoint: "/home", FSType: "f2fs", Source: "/dev/sda2", Options: "rw", VFSOptions: options}}, nil
			}
		})
	}
	elsewhere := func(rest string) func(*testing.T) machine {
		return changed(func(m *machine) {
			m.Mounts = func() ([]*mountinfo.Info, error) {
				f := strings.Fields(rest)
				return []*mountinfo.Info{rootMount, {Mountpoint: "/home", FSType: f[0], Source: f[1], Options: "rw"}}, nil
			}
		})
	}
	on := func(kind string, network bool) func(*testing.T) machine {
		return disk(func(d *simfs.Disk) { d.SetSpace(fsguard.Space{Type: kind, Network: network}) })
	}
	for name, c := range map[string]struct {
		machine   func(*testing.T) machine
		verdict   checkSeverity
		deciding  string // the checks that decide
		check     string // the check to inspect
		outcome   checkOutcome
		errno     string
		detail    string // substring of Detail
		mechanism string // substring of the mechanisms
	}{
		"no locks":                 {disk(func(d *simfs.Disk) { d.SetLockError(syscall.ENOSYS) }), severityFail, "file_lock directory_lock", "file_lock", outcomeError, "ENOSYS", "", "Lock: "},
		"no directory syncs":       {disk(func(d *simfs.Disk) { d.SetSyncDirError(syscall.EINVAL) }), severityFail, "directory_sync", "directory_sync", outcomeError, "EINVAL", "", "Publish: "},
		"read-only":                {disk(func(d *simfs.Disk) { d.SetReadOnly(true) }), severityFail, scratchDirectory, "rename_over", outcomeSkipped, "", noScratch, ""},
		"read-only, the cause":     {disk(func(d *simfs.Disk) { d.SetReadOnly(true) }), severityFail, scratchDirectory, scratchDirectory, outcomeError, "EROFS", "", ""},
		"links refused":            {disk(func(d *simfs.Disk) { d.SetLinkError(syscall.EACCES) }), severityOK, "", "hard_link", outcomeError, "EACCES", "", "V1:rename"},
		"links are symlinks":       {disk(func(d *simfs.Disk) { d.SetLinksAreSymlinks(true) }), severityOK, "", "hard_link", outcomeIncorrect, "", "link2symlink", "V1:rename"},
		"no claim method for v1":   {disk(func(d *simfs.Disk) { d.SetLinkError(syscall.EPERM); d.SetMoveNewError(syscall.EINVAL) }), severityOK, "", "rename_no_replace", outcomeError, "EINVAL", "", "V1: "},
		"wrong sizes":              {disk(func(d *simfs.Disk) { d.SetZeroSizes(true) }), severityWarning, "size_after_write", "size_after_write", outcomeIncorrect, "", "9000", ""},
		"no space":                 {disk(func(d *simfs.Disk) { d.SetFree(1 << 20) }), severityFail, "free_space", "free_space", outcomeInformational, "", "8 MiB", ""},
		"network":                  {on("nfs", true), severityFail, "filesystem", "filesystem", outcomeInformational, "", "network filesystem", ""},
		"tmpfs":                    {on("tmpfs", false), severityWarning, "filesystem", "filesystem", outcomeInformational, "", "reboot", ""},
		"fuse":                     {on("fuse", false), severityWarning, "filesystem", "filesystem", outcomeInformational, "", "fsync", ""},
		"vfat":                     {on("vfat", false), severityWarning, "filesystem", "filesystem", outcomeInformational, "", "no journal", ""},
		"file syncs fail":          {failing(fsguard.OpSync, syscall.EIO), severityFail, "file_sync", "file_sync", outcomeError, "EIO", "", ""},
		"renames fail":             {failing(fsguard.OpRename, syscall.EXDEV), severityFail, "rename_over", "rename_over", outcomeError, "EXDEV", "", "Publish: "},
		"creates fail":             {failing(fsguard.OpCreate, syscall.EDQUOT), severityFail, "private_modes exclusive_create rename_over file_sync size_after_write directory_sync allocate file_lock", "exclusive_create", outcomeError, "EDQUOT", "", ""},
		"no preallocation":         {failing(fsguard.OpAllocate, syscall.EOPNOTSUPP), severityFail, "allocate", "allocate", outcomeError, "ENOTSUP", "", ""},
		"writes fail":              {failing(fsguard.OpWrite, syscall.ENOSPC), severityFail, "private_modes exclusive_create rename_over file_sync size_after_write directory_sync", "file_sync", outcomeError, "ENOSPC", "", ""},
		"no watch":                 {failing(fsguard.OpWatch, syscall.EMFILE), severityOK, "", "watch", outcomeError, "EMFILE", "", "Wake:polling"},
		"no barriers on f2fs":      {mounted("fsync_mode=nobarrier"), severityWarning, "mount_options", "mount_options", outcomeInformational, "", "/home is mounted with fsync_mode=nobarrier", ""},
		"no barriers":              {mounted("nobarrier"), severityWarning, "mount_options", "mount_options", outcomeInformational, "", "nobarrier", ""},
		"barriers off":             {mounted("barrier=0"), severityWarning, "mount_options", "mount_options", outcomeInformational, "", "barrier=0", ""},
		"syncs skipped":            {mounted("volatile"), severityWarning, "mount_options", "mount_options", outcomeInformational, "", "volatile", ""},
		"writeback data mode":      {mounted("data=writeback"), severityOK, "", "mount_options", outcomeInformational, "", "/home", ""},
		"no device":                {elsewhere("overlay overlay rw"), severityOK, "", "mount_options", outcomeInformational, "", "overlay", ""},
		"in memory":                {elsewhere("tmpfs none rw"), severityOK, "", "mount_options", outcomeInformational, "", "tmpfs", ""},
		"FUSE mount":               {elsewhere("fuse /dev/fuse rw"), severityOK, "", "mount_options", outcomeInformational, "", "fuse", ""},
		"no list of mounts":        {changed(func(m *machine) { m.Mounts = func() ([]*mountinfo.Info, error) { return nil, fs.ErrPermission } }), severityOK, "", "mount_options", outcomeSkipped, "", "permission denied", ""},
		"no boot id":               {changed(func(m *machine) { m.Boot = func() bootInfo { return bootInfo{Clock: true} } }), severityOK, "", "boot_clock", outcomeIncorrect, "", "boot ID", "Leases:wall clock"},
		"no boot clock":            {changed(func(m *machine) { m.Boot = func() bootInfo { return bootInfo{ID: "b"} } }), severityOK, "", "boot_clock", outcomeIncorrect, "", "clock", "Leases:wall clock"},
		"no boot ID or boot clock": {changed(func(m *machine) { m.Boot = func() bootInfo { return bootInfo{} } }), severityOK, "", "boot_clock", outcomeSkipped, "", "", "Leases:wall clock"},
		"other owner":              {changed(func(m *machine) { m.UID++ }), severityFail, "owner private_modes", "owner", outcomeInformational, "", "user", ""},
		"accepted":                 {changed(func(m *machine) { m.UID++; m.AllowUnsafeRoot = true }), severityWarning, "owner private_modes", "owner", outcomeInformational, "", "--allow-unsafe-root", ""},
		"store check fails":        {changed(func(m *machine) { m.TestStore = func(context.Context, string) error { return syscall.EIO } }), severityFail, "store", "store", outcomeError, "EIO", "", ""},
		"links skipped":            {changed(func(m *machine) { m.Skip = map[string]string{"hard_link": "why"} }), severityOK, "", "hard_link", outcomeSkipped, "", "why", "V1:rename"},
		"locks skipped":            {changed(func(m *machine) { m.Skip = map[string]string{"file_lock": "why"} }), severityWarning, "file_lock", "file_lock", outcomeSkipped, "", "why", "Lock: "},
	} {
		t.Run(name, func(t *testing.T) {
			m := c.machine(t)
			r := examineDir(t, m, "/home")
			if r.Verdict() != c.verdict {
				t.Errorf("the verdict is %q, want %q", r.Verdict(), c.verdict)
			}
			decide := checksWith(r, severityFail)
			if c.verdict == severityWarning {
				decide = checksWith(r, severityWarning)
			}
			if decide != c.deciding {
				t.Errorf("the checks with that severity are %q, want %q", decide, c.deciding)
			}
			got, _ := r.Check(c.check)
			if got.Outcome != c.outcome || got.Errno != c.errno || !strings.Contains(got.Detail, c.detail) {
				t.Errorf("%+v; want %s, %q, %q", got, c.outcome, c.errno, c.detail)
			}
			if (got.Remedy == "") != (got.Severity == severityOK) {
				t.Errorf("severity %s has remedy %q", got.Severity, got.Remedy)
			}
			if by, is, ok := strings.Cut(c.mechanism, ":"); ok {
				got := map[string]string{"Lock": r.Mechanisms.Lock, "Publish": r.Mechanisms.Publish, "Wake": r.Mechanisms.Wake, "Leases": r.Mechanisms.Leases, "V1": r.Mechanisms.V1}[by]
				if is = strings.TrimSpace(is); (got == "") != (is == "") || !strings.HasPrefix(got, is) {
					t.Errorf("%s by %q, want %q", by, got, is)
				}
			}
			if names := left(t, m.FS, "/home"); len(names) != 0 {
				t.Errorf("left behind: %v", names)
			}
		})
	}
}

// Fails each operation in turn. Examine must return and clean up if it can.
func TestEveryOperationMayFail(t *testing.T) {
	_, p := simulated(t)
	count := faultfs.Wrap(p, faultfs.Plan{Reads: true})
	examineDir(t, on(count), "/home")
	total := len(count.Trace())
	if total < 100 {
		t.Fatalf("only %d operations", total)
	}
	step := 1
	if !testrun.Exhaustive() || testrun.RaceDetector() {
		step = 9
	}
	tried, kept := 0, 0
	for n := 1; n <= total; n += step {
		tried++
		_, p := simulated(t)
		plan := faultfs.FailAt(n, syscall.EIO)
		plan.Reads = true
		w := faultfs.Wrap(p, plan)
		_, err := on(w).Examine(t.Context(), "/home")
		if open := w.Open(); len(open) != 0 {
			t.Errorf("operation %d: left open: %v", n, open)
		}
		names := left(t, p, "/home")
		if len(names) > 0 && !errors.Is(err, syscall.EIO) {
			t.Errorf("operation %d: left behind %v, with the error %v", n, names, err)
		}
		kept += len(names)
	}
	if kept == 0 || kept > tried/2 {
		t.Errorf("of %d failures %d left the scratch directory; only those of its removal may", tried, kept)
	}
}

func TestRealSystem(t *testing.T) {
	m := realMachine()
	m.MinFree = 1
	m.TestStore = func(_ context.Context, dir string) error { return os.Mkdir(dir, 0o700) }
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	r := examineDir(t, m, dir)
	for _, name := range []string{
		scratchDirectory, "private_modes", "exclusive_create", "rename_over", "file_sync", "size_after_write",
		"directory_sync", "allocate", "file_lock", "directory_lock", "watch", "store",
	} {
		if c, _ := r.Check(name); c.Outcome != outcomePassed || c.Severity != severityOK {
			t.Errorf("%+v", c)
		}
	}
	if r.Verdict() == severityFail || r.Filesystem == "" || r.FreeBytes == 0 || !r.Exists || r.CheckedDir != dir {
		t.Errorf("%+v", r)
	}
	if names, err := os.ReadDir(dir); err != nil || len(names) != 0 {
		t.Errorf("left behind: %v %v", names, err)
	}
}

// A missing directory is checked through its parent. Existing files are
// untouched.
func TestDirectorySelection(t *testing.T) {
	_, p := simulated(t)
	root, err := p.OpenRoot("/home")
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	if err := errors.Join(root.Mkdir("other"), root.Mkdir(scratchPrefix+"old"), root.Mkdir(killPrefix+"1"), root.Mkdir(powerName),
		root.WriteFile("file", []byte("x"))); err != nil {
		t.Fatal(err)
	}
	r := examineDir(t, on(p), "/home/store")
	if r.Dir != "/home/store" || r.CheckedDir != "/home" || r.Exists || r.Verdict() != severityOK {
		t.Errorf("%+v", r)
	}
	if !slices.Equal(r.Leftovers, []string{scratchPrefix + "old", killPrefix + "1", powerName}) {
		t.Errorf("left over: %v", r.Leftovers)
	}
	if r.FirstEntry != "" {
		t.Errorf("FirstEntry = %q for a missing directory", r.FirstEntry)
	}
	if r := examineDir(t, on(p), "/home"); r.FirstEntry != "file" {
		t.Errorf("the directory contains %q", r.FirstEntry)
	}
	if names := left(t, p, "/home"); !slices.Equal(names, []string{scratchPrefix + "old", "file", "holdfast-kill-test-1", "holdfast-power-test", "other"}) {
		t.Errorf("the directory contains %v", names)
	}
	if _, err := on(p).Examine(t.Context(), "/home/a/b"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a parent: %v", err)
	}
	if _, err := on(p).Examine(t.Context(), "/home/file"); !errors.Is(err, fsguard.ErrNotPlain) {
		t.Errorf("a file: %v", err)
	}
}

// An interrupt stops between checks and removes the scratch directory.
func TestInterruptCleansUp(t *testing.T) {
	for _, during := range []string{"boot_clock", "store"} {
		t.Run(during, func(t *testing.T) {
			_, p := simulated(t)
			ctx, cancel := context.WithCancel(t.Context())
			m := on(p)
			if during == "store" {
				m.TestStore = func(ctx context.Context, _ string) error {
					cancel()
					return ctx.Err()
				}
			} else {
				m.Boot = func() bootInfo {
					cancel()
					return bootInfo{}
				}
			}
			r, err := m.Examine(ctx, "/home")
			if !errors.Is(err, context.Canceled) || len(r.Checks) == 0 || r.Checks[len(r.Checks)-1].Name != during {
				t.Errorf("%v after %d checks, want it to end with %s", err, len(r.Checks), during)
			}
			if names := left(t, p, "/home"); len(names) != 0 {
				t.Errorf("left behind: %v", names)
			}
		})
	}
}

// Cleanup is recursive and does not follow symlinks.
func TestCleanupDoesNotFollowSymlinks(t *testing.T) {
	dir := t.TempDir()
	kept := filepath.Join(dir, "kept")
	if err := os.WriteFile(kept, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	m := realMachine()
	m.TestStore = func(_ context.Context, store string) error {
		return errors.Join(os.MkdirAll(filepath.Join(store, "a", "b"), 0o700), os.WriteFile(filepath.Join(store, "a", "f"), nil, 0o600),
			os.Symlink(dir, filepath.Join(store, "a", "up")))
	}
	examineDir(t, m, dir)
	names, err := os.ReadDir(dir)
	if err != nil || len(names) != 1 || names[0].Name() != "kept" {
		t.Errorf("the directory contains %v, %v", names, err)
	}
}
