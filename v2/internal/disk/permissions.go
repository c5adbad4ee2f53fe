//go:build unix

package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
)

// writeByOthers holds the mode bits that let other users write.
const writeByOthers = 0o022

// checkOwner returns the metadata of d, which is root or the namespace in it. It
// refuses a directory that others may write and, unless readOnly is set, one that
// belongs to another user.
func checkOwner(root, d fsguard.Dir, allowUnsafe, readOnly bool) (fsguard.Info, error) {
	info, err := d.Info()
	if err != nil || allowUnsafe {
		return info, err
	}
	if uid := uint32(os.Geteuid()); info.UID != uid && !readOnly {
		return info, sharedDirError(root, fmt.Sprintf("%s is owned by user %d, but this process runs as user %d", d.Name(), info.UID, uid))
	}
	if perm := info.Mode.Perm(); perm&writeByOthers != 0 {
		return info, sharedDirError(root, fmt.Sprintf("%s is writable by other users (mode %04o)", d.Name(), perm))
	}
	return info, nil
}

// sharedDirError looks at both root and the namespace, so that its advice for
// one does not lead to a refusal of the other.
func sharedDirError(root fsguard.Dir, reason string) error {
	e := &filestore.SharedDirError{Reason: reason}
	foreign := false
	add := func(path string, info fsguard.Info) {
		if info.UID != uint32(os.Geteuid()) {
			foreign = true
			e.Owner = info.UID
		}
		if info.Mode.Perm()&writeByOthers != 0 {
			e.Writable = true
			e.Own = append(e.Own, path)
		}
	}
	info, err := root.Info()
	if err != nil {
		return err
	}
	add(root.Name(), info)

	// The directory is refused in any case. An error here only costs detail.
	info, err = root.Lstat(NamespaceDir)
	if errors.Is(err, fs.ErrNotExist) {
		names, _ := root.ReadDir()
		e.Occupied = len(names) > 0
	} else if err == nil && info.Mode.IsDir() { // chmod would follow a symlink
		e.HasStore = true
		add(filepath.Join(root.Name(), NamespaceDir), info)
	}
	if foreign {
		e.Own = nil
	}
	return e
}
