//go:build unix

package remains

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"syscall"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// sectorBytes is the unit in which a failing disk loses data.
const sectorBytes = 4096

// isDamage reports whether err shows that the data is gone. Other errors, such as a
// missing permission, say nothing about it.
func isDamage(err error) bool {
	return disk.IsAny(err, fs.ErrNotExist, fsguard.ErrSymlink, fsguard.ErrNotPlain, syscall.EIO, syscall.EBADMSG, errBadMetadata)
}

// readFile returns the content of a file, with zeros for sectors that cannot be
// read. It returns nil if the file is gone.
func readFile(dir fsguard.Dir, name string) ([]byte, error) {
	file, err := dir.Open(name)
	if isDamage(err) {
		return nil, nil
	}
	if err != nil {
		return nil, disk.AsUnsafe(err)
	}
	defer file.Close() // read-only
	data, err := fsguard.ReadAll(file, maxFileBytes)
	if isDamage(err) {
		return readSectors(file)
	}
	if data == nil {
		data = []byte{}
	}
	return data, err
}

// maxFileBytes is far above the size of any file of a store.
const maxFileBytes = 1<<31 - 2

func readSectors(file fsguard.File) ([]byte, error) {
	info, err := file.Info()
	if err != nil {
		return nil, err
	}
	data := make([]byte, min(info.Size, maxFileBytes))
	for offset := 0; offset < len(data); offset += sectorBytes {
		sector := data[offset:min(offset+sectorBytes, len(data))]
		_, err := disk.ReadFull(file, sector, int64(offset))
		if err != nil && !isDamage(err) && !errors.Is(err, io.EOF) {
			return nil, err
		}
	}
	return data, nil
}

// readObject is readFile for the file of an object.
func (s *Source) readObject(ctx context.Context, object, name string) ([]byte, error) {
	if err := ctx.Err(); err != nil || s.objects == nil {
		return nil, err
	}
	dir, err := s.objects.OpenDir(object)
	if isDamage(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer dir.Close() // read-only
	return readFile(dir, name)
}

// list returns the names in a directory. It reports a damaged one, whose files can
// often still be opened by name.
func (s *Source) list(dir fsguard.Dir, name string) ([]string, error) {
	if dir == nil {
		return nil, nil
	}
	names, err := dir.ReadDir()
	if isDamage(err) {
		s.report(name, "it cannot be listed, so files that no record names are left out: "+err.Error())
		return nil, nil
	}
	return names, err
}

// objectNames returns the sorted names of the objects that Read has met.
func (s *Source) objectNames() []string {
	names := slices.Clone(s.listed)
	names = slices.AppendSeq(names, maps.Keys(s.packed))
	names = slices.AppendSeq(names, maps.Keys(s.badIndex))
	slices.Sort(names)
	return slices.Compact(names)
}
