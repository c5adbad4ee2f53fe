package gc

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
)

// MaxSweepBytes ends a hold of the lock early: deleting large files is slow.
const MaxSweepBytes = 64 << 20

// garbage is an unreferenced object or a leftover temporary file.
type garbage struct {
	name      string
	temp      bool
	allocated int64 // its part of Report.ReclaimableBytes
}

// usage is the size of an object in bytes.
type usage struct {
	size      int64 // length of its files
	allocated int64 // blocks of its files and its directory
}

// sweep deletes list in bounded steps. After a commit it also deletes the index
// objects that are no longer in use.
func (c *collector) sweep(ctx context.Context, list []garbage) error {
	r := c.report
	for first := true; first || len(list) > 0; first = false {
		err := c.store.Exclusive(ctx, func(s State) error {
			if first && c.stale {
				replaced, err := c.replacedSegments(s)
				if err != nil {
					return err
				}
				list = append(list, replaced...)
				r.Total += int64(len(replaced))
			}
			limit := r.Bytes + r.TempBytes + MaxSweepBytes
			for n := 0; n < c.StepEntries && len(list) > 0 && r.Bytes+r.TempBytes < limit; n++ {
				remove := c.removeObject
				if list[0].temp {
					remove = c.removeTemp
				}
				r.Examined++
				if err := remove(s, list[0]); err != nil {
					return err
				}
				list = list[1:]
			}
			return nil
		})
		if err != nil {
			return err
		}
		c.Progress()
	}
	return nil
}

// replacedSegments returns the index objects that s no longer uses.
func (c *collector) replacedSegments(s State) (list []garbage, err error) {
	current, err := s.Tree.Objects()
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(c.segments)) {
		if _, ok := current[name]; !ok && c.IsObject(name) {
			list = append(list, garbage{name: name})
		}
	}
	c.segments = current
	return list, nil
}

// removeObject deletes an object's files and then its directory. It checks and
// deletes through one descriptor, so replacing the path cannot redirect it.
func (c *collector) removeObject(s State, g garbage) error {
	path := c.objectPath(g.name)
	dir, files, u, err := c.openObject(s.Objects, g.name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case isAny(err, fsguard.ErrSymlink, fsguard.ErrNotPlain, fsguard.ErrLinked):
		return c.keep(filestore.KeptKind, path, nil)
	case err != nil:
		return c.keep(filestore.KeptUnreadable, path, err)
	}
	defer dir.Close() // nothing to flush
	if !c.DryRun {
		for _, file := range files {
			if err := dir.Remove(file); failed(err) {
				return c.keep(filestore.KeptRefused, path, err)
			}
		}
		if err := s.Objects.RemoveDir(g.name); failed(err) {
			return c.keep(filestore.KeptRefused, path, err)
		}
		c.freed(g)
	}
	c.report.Objects++
	c.report.Bytes += u.size
	return nil
}

// removeTemp deletes a temporary file. No writer is using it, because the
// caller holds the lock.
func (c *collector) removeTemp(s State, g garbage) error {
	info, err := s.Dir.Lstat(g.name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return c.keep(filestore.KeptUnreadable, g.name, err)
	case !info.Plain():
		return c.keep(filestore.KeptTemp, g.name, nil)
	}
	if !c.DryRun {
		if err := s.Dir.Remove(g.name); failed(err) {
			return c.keep(filestore.KeptRefused, g.name, err)
		}
		c.freed(g)
	}
	c.report.Temps++
	c.report.TempBytes += info.Size
	return nil
}

func (c *collector) freed(g garbage) {
	c.report.ReclaimableBytes -= g.allocated
	c.report.FreedBytes += g.allocated
}

func failed(removal error) bool { return removal != nil && !errors.Is(removal, fs.ErrNotExist) }

// openObject opens and measures an object directory, which a crash may have left
// empty. It returns fsguard.ErrNotPlain if the directory holds anything foreign.
func (c *collector) openObject(objects fsguard.Dir, name string) (_ fsguard.Dir, files []string, u usage, err error) {
	dir, err := objects.OpenDir(name)
	if err != nil {
		return nil, nil, u, err
	}
	files, u, err = c.measure(dir)
	if err != nil {
		_ = dir.Close() // read-only
		return nil, nil, usage{}, err
	}
	return dir, files, u, nil
}

// measure lists the files of an object and adds up their sizes.
func (c *collector) measure(dir fsguard.Dir) ([]string, usage, error) {
	info, err := dir.Info()
	if err != nil {
		return nil, usage{}, err
	}
	files, err := dir.ReadDir()
	if err != nil {
		return nil, usage{}, err
	}
	u := usage{allocated: info.Allocated}
	for _, name := range files {
		info, err := dir.Lstat(name)
		if err != nil {
			return nil, usage{}, err
		}
		if !info.Plain() || !slices.Contains(c.ObjectFiles, name) {
			return nil, usage{}, fsguard.ErrNotPlain
		}
		u.size += info.Size
		u.allocated += info.Allocated
	}
	return files, u, nil
}

func (c *collector) objectPath(name string) string { return c.ObjectsDir + "/" + name }
