//go:build unix

package filtered

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"example.com/holdfast/internal/fsguard"
)

func init() { roles["umask"] = umaskRole }

// The umask is per process, so this runs in a child, which also drops root.
func TestModesUnderUmask(t *testing.T) { each(t, testModesUnderUmask) }

func testModesUnderUmask(t *testing.T, fsys fsguard.FS) {
	for _, umask := range []string{"000", "022", "077", "0777"} {
		t.Run(umask, func(t *testing.T) {
			dir := t.TempDir()
			ok(t, os.WriteFile(filepath.Join(dir, "replaced"), nil, 0o600))
			ok(t, os.Chmod(filepath.Join(dir, "replaced"), 0o666))
			uid := os.Getuid()
			if uid == 0 {
				uid = 65534
				for _, p := range []string{filepath.Dir(dir), dir, filepath.Join(dir, "replaced")} {
					ok(t, os.Chown(p, uid, uid))
				}
			}
			runChild(t, "umask", umask, strconv.Itoa(uid), nameOf(fsys), dir)
			checkModes(t, dir)
		})
	}
}

// checkModes checks what makeAll left.
func checkModes(t *testing.T, dir string) {
	t.Helper()
	for name, want := range map[string]fs.FileMode{
		"created": 0o600, "written": 0o600, "replaced": 0o600,
		"made": fs.ModeDir | 0o700, "made/inside": fs.ModeDir | 0o700,
	} {
		if got := must(os.Lstat(filepath.Join(dir, name)))(t).Mode(); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

// umaskRole takes a umask, a user, a system and a directory.
func umaskRole(args []string) error {
	umask, err := strconv.ParseUint(args[0], 8, 32)
	if err != nil {
		return err
	}
	uid, err := strconv.Atoi(args[1])
	if err != nil {
		return err
	}
	if uid != os.Getuid() {
		if err := syscall.Setgid(uid); err != nil {
			return err
		}
		if err := syscall.Setuid(uid); err != nil {
			return err
		}
	}
	syscall.Umask(int(umask))
	return makeAll(system(args[2]), args[3])
}

// makeAll calls every method that creates a file or directory.
func makeAll(fsys fsguard.FS, dir string) error {
	d, err := fsys.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	f, err := d.Create("created")
	if err != nil {
		return err
	}
	defer f.Close()
	for _, name := range []string{"written", "replaced"} {
		if err := d.WriteFile(name, []byte("x")); err != nil {
			return err
		}
	}
	if err := d.Mkdir("made"); err != nil {
		return err
	}
	made, err := d.OpenDir("made")
	if err != nil {
		return err
	}
	defer made.Close()
	if err := made.Mkdir("inside"); err != nil {
		return fmt.Errorf("inside: %w", err)
	}
	return nil
}
