//go:build unix

package hostile

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// The root may have a name of NAME_MAX bytes and a path near PATH_MAX.
func TestLongRoots(t *testing.T) {
	t.Parallel()
	longest := strings.Repeat("r", 255)
	deep := t.TempDir()
	for len(deep)+2*256 < 3900 { // leave space for the store's own paths
		deep = filepath.Join(deep, longest)
	}
	mustDo(t, os.MkdirAll(deep, 0o700))
	for _, root := range []string{filepath.Join(t.TempDir(), longest), filepath.Join(deep, longest)} {
		s, err := holdfast.Create(t.Context(), root, nil)
		mustDo(t, err)
		mustEnqueue(t, s, "mail", small("a"))
		mustClaim(t, s, "mail", queue.ClaimOptions{WithoutHolder: true})
		mustDo(t, s.Close())
		storetest.MustVerify(t, root)
	}
	if _, err := holdfast.Create(t.Context(), filepath.Join(t.TempDir(), longest+"r"), nil); err == nil || !strings.Contains(err.Error(), "name too long") {
		t.Errorf("a name of 256 bytes: %v", err)
	}
}

// Permissive modes inside the private root are accepted. A missing permission
// causes an error that names the file.
func TestModesAndOwnersInside(t *testing.T) {
	mode := func(perm fs.FileMode, names ...string) func(d *simfs.Disk) {
		return func(d *simfs.Disk) {
			for _, name := range names {
				d.Chmod(storetest.InSim(name), perm)
			}
		}
	}
	for _, c := range []struct {
		name    string
		corrupt func(d *simfs.Disk)
		names   string // expected in the error; empty for success
	}{
		{"files that others may read", mode(0o644, disk.StateFile, disk.FormatFile, disk.LockFile, disk.ReserveFile), ""},
		{"unwritable state", mode(0o400, disk.StateFile), ""},
		{"unreadable state", mode(0o200, disk.StateFile), disk.StateFile},
		{"unwritable lock", mode(0o400, disk.LockFile), disk.LockFile},
		{"unreadable format", mode(0, disk.FormatFile), disk.FormatFile},
		{"unwritable objects/", mode(0o500, disk.ObjectsDir), "permission denied"},
		{"a namespace of another user", func(d *simfs.Disk) { d.Chown(storetest.InSim(), 4711) }, disk.NamespaceDir},
		{"a state of another user", func(d *simfs.Disk) { d.Chown(storetest.InSim(disk.StateFile), 4711) }, disk.StateFile},
		{"a lock of another user", func(d *simfs.Disk) { d.Chown(storetest.InSim(disk.LockFile), 4711) }, disk.LockFile},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, s := storetest.SimStore(t, nil)
			mustEnqueue(t, s, "mail", small("a"))
			mustDo(t, s.Close())
			c.corrupt(d)
			before := d.Tree()
			err := func() error {
				s, err := holdfast.Open(t.Context(), simDir, storetest.Options(seam.Options{FS: d.Process()}))
				if err != nil {
					return err
				}
				defer s.Close()
				return second(s.Enqueue(t.Context(), "mail", small("b")))
			}()
			switch {
			case c.names == "" && err != nil:
				t.Errorf("enqueue: %v", err)
			case c.names != "" && (err == nil || !strings.Contains(err.Error(), c.names)):
				t.Errorf("enqueue: %v; want an error that names %s", err, c.names)
			case err != nil && d.Tree() != before:
				t.Errorf("the refused call changed the store:\n%s", d.Tree())
			}
		})
	}
}
