package mount

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A Workspace is a directory in memory for images and mount points.
type Workspace struct {
	t   testing.TB
	dir string
	n   int
}

// workspaceBytes limits the total size of a Workspace.
const workspaceBytes = 1 << 30

// NewWorkspace creates a Workspace whose mounts are removed when the test ends.
func NewWorkspace(t testing.TB) *Workspace {
	t.Helper()
	p := &Workspace{t: t, dir: t.TempDir()}
	p.mount("images", p.dir, "tmpfs", 0, fmt.Sprintf("mode=700,size=%d", workspaceBytes))
	return p
}

// name returns an unused path in p.
func (p *Workspace) name(what string) string {
	p.n++
	return filepath.Join(p.dir, fmt.Sprintf("%s%d", what, p.n))
}

// point makes a directory to mount on.
func (p *Workspace) point() string {
	p.t.Helper()
	dir := p.name("at")
	if err := os.Mkdir(dir, 0o700); err != nil {
		p.t.Fatal(err)
	}
	return dir
}

// Mount makes a filesystem of a kind and mounts it.
func (p *Workspace) Mount(k Kind) *Mount {
	p.t.Helper()
	switch {
	case k.Type == Overlay.Type:
		return p.overlay(p.Format(Ext4).Mount())
	case len(k.Make) == 0:
		return p.mount(k.Name, p.point(), k.Type, 0, k.Options)
	}
	return p.Format(k).Mount()
}

// overlay mounts an empty overlay backed by m.
func (p *Workspace) overlay(m *Mount) *Mount {
	p.t.Helper()
	var dirs [3]string
	for i, name := range []string{"lower", "upper", "work"} {
		dirs[i] = filepath.Join(m.Dir, name)
		if err := os.Mkdir(dirs[i], 0o755); err != nil {
			p.t.Fatal(err)
		}
	}
	return p.mount(Overlay.Name, p.point(), Overlay.Type, 0, fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", dirs[0], dirs[1], dirs[2]))
}

// A Mount is a filesystem that is mounted.
type Mount struct {
	Dir string

	t       testing.TB
	of      *Device // nil: none
	options string
	gone    bool
}

// mount mounts source until the test ends.
func (p *Workspace) mount(source, dir, kind string, flags uintptr, options string) *Mount {
	p.t.Helper()
	m := &Mount{t: p.t, Dir: dir, options: options}
	if err := unix.Mount(source, dir, kind, flags, options); err != nil {
		p.t.Fatalf("mount of %s (%s): %v", kind, options, err)
	}
	p.t.Cleanup(m.Unmount)
	return m
}

// Unmount unmounts the filesystem. It is idempotent.
func (m *Mount) Unmount() {
	m.t.Helper()
	if m.gone {
		return
	}
	m.gone = true
	if err := unmountWhenIdle(m.Dir); err != nil {
		m.t.Errorf("unmount: %v; left open: %s", err, openIn(m.Dir))
		// Fall back to a lazy unmount.
		if err := unix.Unmount(m.Dir, unix.MNT_DETACH); err != nil {
			m.t.Error(err)
		}
	}
	m.of.unmounted()
}

// unmountWhenIdle repeats an unmount that fails with EBUSY. A closed store keeps
// its files open until a goroutine that waited for the lock has run.
func unmountWhenIdle(dir string) error {
	deadline := time.Now().Add(5 * time.Second) // reached only if a file was leaked
	for {
		err := unix.Unmount(dir, 0)
		if err != unix.EBUSY || time.Now().After(deadline) {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// openIn lists this process's open files under dir.
func openIn(dir string) string {
	var found []string
	fds, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return err.Error()
	}
	for _, fd := range fds {
		if to, err := os.Readlink("/proc/self/fd/" + fd.Name()); err == nil && strings.HasPrefix(to, dir+"/") {
			found = append(found, to)
		}
	}
	return strings.Join(found, ", ")
}

func run(t testing.TB, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
}
