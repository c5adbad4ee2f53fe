package mount

import (
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/testrun"
)

// isolate is Isolate for tests that are left out of a quick run.
func isolate(t *testing.T) bool {
	t.Helper()
	testrun.NeedFull(t, "mounts filesystems")
	Need(t)
	return Isolate(t)
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

const content = "what a file holds"

// write writes a file and optionally syncs it and its directory.
func write(t *testing.T, path string, sync bool) {
	t.Helper()
	f, err := os.Create(path)
	must(t, err)
	defer f.Close()
	_, err = f.WriteString(content)
	must(t, err)
	if sync {
		must(t, f.Sync(), syncDir(path))
	}
}

func syncDir(path string) error {
	d, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// holds reports whether a file exists with the expected content.
func holds(path string) bool {
	text, err := os.ReadFile(path)
	return err == nil && string(text) == content
}

// inUse lists the loop devices and mounts that belong to workspaces.
func inUse(t *testing.T) (found []string) {
	t.Helper()
	backing, err := filepath.Glob("/sys/block/loop*/loop/backing_file")
	must(t, err)
	for _, name := range backing {
		// The device may have been detached since the listing.
		if path, err := os.ReadFile(name); err == nil && strings.Contains(string(path), "/"+t.Name()) {
			found = append(found, string(path))
		}
	}
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	must(t, err)
	for line := range strings.Lines(string(mounts)) {
		if strings.Contains(line, "/"+t.Name()) {
			found = append(found, line)
		}
	}
	return found
}

// Each kind mounts with the right type, stores files and is cleaned up.
func TestKinds(t *testing.T) {
	if !isolate(t) {
		return
	}
	for _, k := range []Kind{Ext4, Writeback, XFS, Btrfs, F2FS, Overlay, Tmpfs, CaseFold} {
		t.Run(k.Name, func(t *testing.T) {
			NeedKind(t, k)
			m := NewWorkspace(t).Mount(k)
			write(t, m.Dir+"/a", true)
			if k.CaseFold != holds(m.Dir+"/A") && k.CaseFold {
				t.Error("file names are case-sensitive")
			}
			mounts, err := os.ReadFile("/proc/self/mounts")
			must(t, err)
			if !strings.Contains(string(mounts), " "+m.Dir+" "+k.Type+" ") {
				t.Errorf("no %s at %s in\n%s", k.Type, m.Dir, mounts)
			}
		})
	}
	if left := inUse(t); len(left) > 0 {
		t.Errorf("left: %q", left)
	}
}

// A copy must contain only synced data, or it could not reveal a missing sync.
func TestCopyIsAPowerCut(t *testing.T) {
	if !isolate(t) {
		return
	}
	for _, k := range []Kind{Ext4, Writeback, XFS, Btrfs} {
		t.Run(k.Name, func(t *testing.T) {
			NeedKind(t, k)
			d := NewWorkspace(t).Format(k)
			m := d.Mount()
			write(t, m.Dir+"/synced", true)
			must(t, os.Mkdir(m.Dir+"/dir", 0o700))
			write(t, m.Dir+"/dir/lost", false)
			must(t, os.Rename(m.Dir+"/synced", m.Dir+"/renamed"))
			before := d.Copy()
			must(t, syncDir(m.Dir+"/renamed"))
			after := d.Copy()
			write(t, m.Dir+"/later", true)
			m.Unmount()
			for _, cut := range []struct {
				of      *Device
				is, not []string
			}{
				{before, []string{"synced"}, []string{"renamed", "dir/lost", "later"}},
				{after, []string{"renamed"}, []string{"synced", "dir/lost", "later"}},
				{d, []string{"renamed", "dir/lost", "later"}, []string{"synced"}},
			} {
				m := cut.of.Mount()
				for _, name := range cut.is {
					if !holds(filepath.Join(m.Dir, name)) {
						t.Errorf("%s is lost", name)
					}
				}
				for _, name := range cut.not {
					if holds(filepath.Join(m.Dir, name)) {
						t.Errorf("%s survived", name)
					}
				}
				m.Unmount()
			}
		})
	}
}

// Break makes sync fail, and Repair restores the device.
func TestBreak(t *testing.T) {
	if !isolate(t) {
		return
	}
	for _, k := range []Kind{Ext4, Writeback, XFS, Btrfs} {
		t.Run(k.Name, func(t *testing.T) {
			NeedKind(t, k)
			d := NewWorkspace(t).Format(k)
			m := d.Mount()
			write(t, m.Dir+"/synced", true)
			f, err := os.Create(m.Dir + "/lost")
			must(t, err)
			_, err = f.WriteString(content)
			must(t, err, d.Break(4096))
			if err := f.Sync(); !errors.Is(err, unix.EIO) {
				t.Errorf("sync: %v, want EIO", err)
			}
			must(t, d.Repair(), f.Close())
			cut := d.Copy()
			m.Unmount()
			m = cut.Mount()
			if !holds(m.Dir + "/synced") {
				t.Error("synced data was lost")
			}
		})
	}
}

// ExhaustBacking makes sync fail but leaves the filesystem usable.
func TestExhaustBacking(t *testing.T) {
	if !isolate(t) {
		return
	}
	d := NewWorkspace(t).Format(Ext4)
	m := d.Mount()
	write(t, m.Dir+"/synced", true)
	must(t, d.ExhaustBacking())
	f, err := os.Create(m.Dir + "/refused")
	must(t, err)
	_, err = f.Write(make([]byte, mib))
	must(t, err)
	if err := f.Sync(); !errors.Is(err, unix.ENOSPC) {
		t.Errorf("sync: %v, want ENOSPC", err)
	}
	must(t, f.Close(), d.RestoreBacking())
	write(t, m.Dir+"/later", true)
	m.Unmount()
	m = d.Mount()
	if !holds(m.Dir+"/synced") || !holds(m.Dir+"/later") {
		t.Error("synced data was lost")
	}
}

// A filesystem that was shut down or aborted refuses writes, and what it had not written
// by then is lost.
func TestShutdownAndAbort(t *testing.T) {
	if !isolate(t) {
		return
	}
	for _, tt := range []struct {
		name string
		kind Kind
		stop func(*Mount) error
		want error
	}{
		{"shutdown", Ext4, (*Mount).Shutdown, unix.EIO},
		{"shutdown", XFS, (*Mount).Shutdown, unix.EIO},
		{"abort", Ext4, (*Mount).Abort, unix.EROFS},
	} {
		t.Run(tt.kind.Name+"/"+tt.name, func(t *testing.T) {
			NeedKind(t, tt.kind)
			d := NewWorkspace(t).Format(tt.kind)
			m := d.Mount()
			write(t, m.Dir+"/synced", true)
			write(t, m.Dir+"/lost", false)
			must(t, tt.stop(m))
			if err := os.WriteFile(m.Dir+"/new", nil, 0o600); !errors.Is(err, tt.want) {
				t.Errorf("a new file: %v, want %v", err, tt.want)
			}
			m.Unmount()
			m = d.Mount()
			if !holds(m.Dir+"/synced") || holds(m.Dir+"/new") {
				t.Error("the content changed")
			}
		})
	}
}

// While a file is open for writing, a filesystem does not become read-only.
func TestReadOnly(t *testing.T) {
	if !isolate(t) {
		return
	}
	m := NewWorkspace(t).Mount(Ext4)
	f, err := os.Create(m.Dir + "/open")
	must(t, err)
	if err := m.ReadOnly(); !errors.Is(err, unix.EBUSY) {
		t.Errorf("with an open file: %v, want EBUSY", err)
	}
	must(t, f.Close(), m.ReadOnly())
	if err := os.WriteFile(m.Dir+"/new", nil, 0o600); !errors.Is(err, unix.EROFS) {
		t.Errorf("a new file: %v, want EROFS", err)
	}
}

// dieEnv tells TestMountsAreReleased how to end.
const dieEnv = "HOLDFAST_TEST_DIE"

// Mounts and loop devices are released however the child exits, and its failure
// propagates.
func TestMountsAreReleased(t *testing.T) {
	if how := os.Getenv(dieEnv); how != "" {
		if !Isolate(t) {
			return
		}
		m := NewWorkspace(t).Mount(Ext4)
		write(t, m.Dir+"/a", false)
		if len(inUse(t)) < 3 { // the workspace, the mount and the device
			t.Fatal("nothing in use")
		}
		switch how {
		case "fail":
			t.Fatal("failed on purpose")
		case "busy":
			// Open until the process ends.
			if _, err := os.Open(m.Dir + "/a"); err != nil {
				t.Fatal(err)
			}
		case "die":
			_ = unix.Kill(os.Getpid(), unix.SIGKILL)
			select {}
		case "leave":
			os.Exit(0)
		}
		return
	}
	testrun.NeedFull(t, "mounts filesystems")
	Need(t)
	for how, wantText := range map[string]string{
		"fail":  "failed on purpose",
		"busy":  "left open: ",
		"die":   "signal: killed",
		"leave": "TestMountsAreReleased did not finish in the child process",
	} {
		out := failing(t, dieEnv+"="+how)
		if !strings.Contains(out, wantText) || !strings.Contains(out, "--- FAIL: TestMountsAreReleased (") {
			t.Errorf("%s: got\n%s\nwant %q", how, out, wantText)
		}
		if left := inUse(t); len(left) > 0 {
			t.Errorf("%s leaves %q", how, left)
		}
	}
}

// The child runs the same test with the same subtest filter.
func TestPartOf(t *testing.T) {
	asked := flag.Lookup("test.run")
	was := asked.Value.String()
	t.Cleanup(func() { must(t, asked.Value.Set(was)) })
	for _, tt := range []struct{ name, run, want string }{
		{"TestA", "", "^TestA$"},
		{"TestA", "Test", "^TestA$"},
		{"TestA", "Test/x$/y", "^TestA$/x$/y"},
		{"TestA/x.y", "Test/x/y", `^TestA$/^x\.y$/y`},
		{"TestA/x", "Test/x", "^TestA$/^x$"},
		{"TestA/x", "Test/x/(y|z)", "^TestA$/^x$/(y|z)"},
		{"TestA/x", "TestA/x/y|TestB/x/z", "^TestA$/^x$/y"},
		{"TestA/x", "TestA/x/y|TestA/w|^TestA$/^x$/z", "^TestA$/^x$/y|^TestA$/^x$/z"},
		{"TestA/x", "TestA/x/y|TestA", "^TestA$/^x$"},
		{"TestA/x", "TestA/x/y|TestA/.", "^TestA$/^x$"},
		{"TestA/x", "Test(A|B/)/x/[/|y]|TestB", "^TestA$/^x$/[/|y]"},
		{"TestA/x", `TestA/x/a\|b`, `^TestA$/^x$/a\|b`},
	} {
		must(t, asked.Value.Set(tt.run))
		if got := partOf(tt.name); got != tt.want {
			t.Errorf("%s, asked for %q: got %q, want %q", tt.name, tt.run, got, tt.want)
		}
	}
}

// failing reruns this test in a child that must fail, and returns its output.
func failing(t *testing.T, env string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), env, "TMPDIR="+t.TempDir())
	out, err := cmd.CombinedOutput()
	if err == nil {
		t.Errorf("%s: the child passed, want a failure", env)
	}
	return string(out)
}
