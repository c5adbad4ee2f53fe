//go:build unix

package holdfast

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// verifyNamespace looks at every name beside the objects.
func verifyNamespace(p *disk.Handles, report *Report) error {
	names, err := p.Namespace.ReadDir()
	if err != nil {
		return err
	}
	for _, name := range names {
		info, err := p.Namespace.Lstat(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue // a look without the lock can see a temp go
		}
		if err != nil {
			return err
		}
		switch {
		case name == disk.ObjectsDir, name == disk.HoldersDir:
			if !info.Mode.IsDir() {
				report.fault("file", name, "is not a directory")
			}
		case name == disk.FormatFile, name == disk.StateFile, disk.IsReserve(name):
			if !info.Plain() {
				report.fault("file", name, "is not a plain file with one link")
			}
		case name == disk.LockFile:
			var buf [disk.RecordSize + 1]byte // what is there is read: a size may be said wrong
			n, err := disk.ReadFull(p.Lock, buf[:], 0)
			if err != nil && !errors.Is(err, io.EOF) {
				return err
			}
			if !info.Plain() || n != disk.RecordSize {
				report.fault("lock", name, fmt.Sprintf("is not a plain file of %d bytes", disk.RecordSize))
			}
		default:
			if disk.IsTemp(name) {
				report.Temps++
				report.TempBytes += info.Size
			} else {
				report.fault("file", name, "is not the store's")
			}
		}
	}
	return nil
}

// mostOrphaned is how many orphans a report names.
const mostOrphaned = 100

// weighOrphans tells what was listed and is not named. What has gone since was dropped by
// the commit that had made it, and is not counted: collections wait.
func (x *inspection) weighOrphans() error {
	r := &x.report
	if x.damaged {
		r.Orphans, r.OrphanBytes = -1, -1 // what a damaged run names is not known
		return nil
	}
	for _, name := range x.listed {
		if tok, ok := disk.ParseToken(name); ok && x.named[tok] {
			continue
		}
		info, err := x.Objects.Lstat(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		size, err := orphanBytes(x.Objects, name)
		if err != nil {
			return err
		}
		r.Orphans++
		r.OrphanBytes += size
		r.Orphaned = append(r.Orphaned, Orphan{name, size, time.Unix(0, info.MtimeNanos).UTC()})
	}
	slices.SortFunc(r.Orphaned, func(a, b Orphan) int { return cmp.Or(a.Modified.Compare(b.Modified), cmp.Compare(a.Object, b.Object)) })
	r.Orphaned = slices.Clip(r.Orphaned[:min(len(r.Orphaned), mostOrphaned)])
	return nil
}

// orphans counts the objects that nothing refers to, and their bytes.
func orphans(h *disk.Snapshot, names []string) (count, bytes int64, err error) {
	named, err := disk.ReferencedObjects(h.State)
	if err != nil {
		return 0, 0, err
	}
	for _, name := range names {
		if tok, ok := disk.ParseToken(name); ok && named[tok] {
			continue
		}
		count++
		size, err := orphanBytes(h.Objects, name)
		if err != nil {
			return 0, 0, err
		}
		bytes += size
	}
	return count, bytes, nil
}

func orphanBytes(objects fsguard.Dir, name string) (size int64, err error) {
	d, err := objects.OpenDir(name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fsguard.ErrNotPlain) || errors.Is(err, fsguard.ErrSymlink) {
		return 0, nil // gone, or nothing that the store made: counted, not weighed
	}
	if err != nil {
		return 0, err
	}
	defer d.Close()
	for _, file := range []string{disk.PayloadFile, disk.IndexFile} {
		info, err := d.Lstat(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			size += info.Size
		}
		if err != nil {
			return 0, err
		}
	}
	return size, nil
}

// verifyHolders looks at every name in holders/ and takes no lock: a file that is
// locked and one that nobody holds any more are both as they must be.
func verifyHolders(p *disk.Handles, report *Report) error {
	dir, err := p.Namespace.OpenDir(disk.HoldersDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		report.fault("file", disk.HoldersDir, "is missing: no claim can name its process")
		return nil
	case errors.Is(err, fsguard.ErrSymlink), errors.Is(err, fsguard.ErrNotPlain):
		return nil // told with the namespace
	case err != nil:
		return err
	}
	defer dir.Close()
	names, err := dir.ReadDir()
	if err != nil {
		return err
	}
	for _, name := range names {
		info, err := dir.Lstat(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue // a look without the lock can see one go
		}
		if err != nil {
			return err
		}
		if _, ok := disk.ParseToken(name); !ok {
			report.fault("file", disk.HoldersDir+"/"+name, "is not the store's")
		} else if !info.Plain() {
			report.fault("file", disk.HoldersDir+"/"+name, "is not a plain file with one link")
		}
	}
	return nil
}
