//go:build unix

package holdfast

import (
	"errors"
	"sync"

	"example.com/holdfast/internal/fsguard"
)

// probe tests hard links on a scratch file. Systems that emulate them report
// success but turn both names into symlinks, which would damage a real entry.
type probe struct {
	mu     sync.Mutex
	proven bool
}

// check verifies that hard links work. It caches success.
func (p *probe) check(prefix string, dir fsguard.Dir) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.proven {
		return nil
	}
	if err := tryLink(prefix, dir); err != nil {
		return err
	}
	p.proven = true
	return nil
}

func tryLink(prefix string, dir fsguard.Dir) error {
	first, second := tempName(prefix), tempName(prefix)
	file, err := dir.Create(first)
	if err != nil {
		return err
	}
	// After a crash, both names are ordinary temporary files.
	defer file.Close()
	if err := dir.Link(first, dir, second); err != nil {
		return errors.Join(routeError(err, HardLink, first, second), dir.Remove(first))
	}
	return errors.Join(checkRealLink(dir, first, second), dir.Remove(first), dir.Remove(second))
}

// tryCreate checks that a file can be created in dir.
func tryCreate(prefix string, dir fsguard.Dir) error {
	file, err := dir.Create(tempName(prefix))
	if err != nil {
		return err
	}
	return errors.Join(dir.Remove(file.Name()), file.Close())
}

// checkRealLink returns a LinkError if the link at name was emulated. It leaves
// the symlink in place, since old may depend on it.
func checkRealLink(dir fsguard.Dir, old, name string) error {
	info, exists, err := lstat(dir, name)
	if err != nil || !exists || info.Mode.IsRegular() {
		return err
	}
	return &LinkError{Route: HardLink, From: old, To: name, Emulated: true}
}
