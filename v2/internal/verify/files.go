//go:build unix

package verify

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

// Listing is the content of a store's directories at the time of a snapshot.
type Listing struct {
	report  Report   // file faults and temporary files
	objects []string // names in objects/
}

const (
	unexpectedFile = "does not belong to the store"
	notPlainFile   = "is not a regular file with one hard link"
)

// List lists objects/ and checks the type of every other file. The caller
// should hold the transfer lock, so that the listing matches its snapshot.
func List(h *disk.Handles) (*Listing, error) {
	l := &Listing{}
	r := &l.report
	// Read the lock file, because some filesystems misreport its size.
	lockSize, err := disk.ReadFull(h.Lock, make([]byte, disk.RecordSize+1), 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	err = eachEntry(h.Namespace, func(name string, info fsguard.Info) {
		switch {
		case name == disk.ObjectsDir, name == disk.HoldersDir:
			if !info.Mode.IsDir() {
				addFault(r, "file", name, "is not a directory")
			}
		case name == disk.FormatFile, name == disk.StateFile, disk.IsReserve(name):
			if !info.Plain() {
				addFault(r, "file", name, notPlainFile)
			}
		case name == disk.LockFile:
			if !info.Plain() || lockSize != disk.RecordSize {
				addFault(r, "lock", name, fmt.Sprintf("is not a regular file of %d bytes", disk.RecordSize))
			}
		case disk.IsTemp(name):
			r.Temps++
			r.TempBytes += info.Size
		default:
			addFault(r, "file", name, unexpectedFile)
		}
	})
	if err != nil {
		return nil, err
	}
	if err := CheckHolders(h.Namespace, r); err != nil {
		return nil, err
	}
	l.objects, err = h.Objects.ReadDir()
	return l, err
}

// CheckHolders adds a fault to r for each unexpected file in holders/.
func CheckHolders(namespace fsguard.Dir, r *Report) error {
	dir, err := namespace.OpenDir(disk.HoldersDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		addFault(r, "directory", disk.HoldersDir, "is missing, so a claim cannot record its process; holdfast recover creates it again")
		return nil
	case disk.IsAny(err, fsguard.ErrSymlink, fsguard.ErrNotPlain):
		return nil // List has reported it
	case err != nil:
		return err
	}
	defer dir.Close()
	return eachEntry(dir, func(name string, info fsguard.Info) {
		if _, ok := disk.ParseToken(name); !ok {
			addFault(r, "file", disk.HoldersDir+"/"+name, unexpectedFile)
		} else if !info.Plain() {
			addFault(r, "file", disk.HoldersDir+"/"+name, notPlainFile)
		}
	})
}

// eachEntry calls f for the entries of dir. It skips those that disappear
// meanwhile, which can happen during an unlocked read.
func eachEntry(dir fsguard.Dir, f func(name string, info fsguard.Info)) error {
	names, err := dir.ReadDir()
	for _, name := range names {
		if info, err := dir.Lstat(name); err == nil {
			f(name, info)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return err
}

// Orphans returns the objects in names that are not referenced, oldest first,
// and their total size in bytes.
func Orphans(objects fsguard.Dir, names []string, referenced map[disk.Token]bool) (list []Orphan, total int64, err error) {
	for _, name := range names {
		if token, ok := disk.ParseToken(name); ok && referenced[token] {
			continue
		}
		o, err := statOrphan(objects, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue // a failed commit has removed its object
		}
		if err != nil {
			return nil, 0, err
		}
		list = append(list, o)
		total += o.Bytes
	}
	slices.SortFunc(list, func(a, b Orphan) int {
		return cmp.Or(a.Modified.Compare(b.Modified), cmp.Compare(a.Object, b.Object))
	})
	return list, total, nil
}

func statOrphan(objects fsguard.Dir, name string) (Orphan, error) {
	info, err := objects.Lstat(name)
	o := Orphan{Object: name, Modified: time.Unix(0, info.MtimeNanos).UTC()}
	if err != nil || !info.Mode.IsDir() {
		return o, err
	}
	dir, err := objects.OpenDir(name)
	if err != nil {
		return o, err
	}
	defer dir.Close()
	err = eachEntry(dir, func(name string, info fsguard.Info) {
		if name == disk.PayloadFile || name == disk.IndexFile {
			o.Bytes += info.Size
		}
	})
	return o, err
}
