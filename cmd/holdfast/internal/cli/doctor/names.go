//go:build unix

package doctor

import (
	"errors"
	"fmt"
	"io/fs"

	"example.com/holdfast/internal/fsguard"
)

const scratchDirectory = "scratch_directory"

// nameTests checks creating, renaming and linking files.
var nameTests = []test{
	{checkResult: checkResult{
		Name: scratchDirectory, Required: true,
		Description: "create a temporary directory",
		Purpose:     "creating a store",
		Remedy:      "choose a directory that you can write to",
	}, run: (*checker).scratchCreated},
	{checkResult: checkResult{
		Name: "private_modes", Required: true,
		Description: "read the owner and mode of new files",
		Purpose:     "keeping messages private",
	}, needsScratch: true, run: (*checker).privateModes},
	{checkResult: checkResult{
		Name: "exclusive_create", Required: true,
		Description: "create an existing file with O_EXCL",
		Purpose:     "protecting stored data from being overwritten",
	}, needsScratch: true, run: (*checker).exclusiveCreate},
	{checkResult: checkResult{
		Name: "rename_over", Required: true,
		Description: "rename a file over another",
		Purpose:     "atomic commits",
	}, needsScratch: true, run: (*checker).renameOver},
	{checkResult: checkResult{
		Name: "rename_no_replace", Required: false,
		Description: "rename a file with RENAME_NOREPLACE",
		Purpose:     "v1 queues only",
	}, needsScratch: true, run: (*checker).renameNoReplace},
	{checkResult: checkResult{
		Name: "hard_link", Required: false,
		Description: "create a hard link",
		Purpose:     "v1 queues only",
	}, needsScratch: true, run: (*checker).hardLink},
	{checkResult: checkResult{
		Name: "name_case", Required: false,
		Description: "look up a file name in upper case",
		Purpose:     "information only",
	}, needsScratch: true, run: (*checker).nameCase},
}

func (e *checker) scratchCreated() finding {
	if e.scratchErr != nil {
		return failed(e.scratchErr)
	}
	return passed()
}

// create creates a file whose content is its name.
func (e *checker) create(name string) (fsguard.Identity, error) {
	f, err := e.scratch.Create(name)
	if err != nil {
		return fsguard.Identity{}, err
	}
	_, err = f.WriteAt([]byte(name), 0)
	info, infoErr := f.Info()
	return info.Identity, errors.Join(err, infoErr, f.Close())
}

func (e *checker) privateModes() finding {
	if _, err := e.create("private"); err != nil {
		return failed(err)
	}
	file, err := e.scratch.Lstat("private")
	if err != nil {
		return failed(err)
	}
	dir, err := e.scratch.Info()
	if err != nil {
		return failed(err)
	}
	for _, made := range []struct {
		what string
		info fsguard.Info
		want fs.FileMode
	}{{"a new file", file, 0o600}, {"a new directory", dir, 0o700}} {
		switch perm := made.info.Mode.Perm(); {
		case made.info.UID != e.UID:
			return incorrect(fmt.Sprintf("%s is owned by user %d, but you are user %d", made.what, made.info.UID, e.UID)).withSeverity(e.unsafe())
		case perm&0o022 != 0:
			return incorrect(fmt.Sprintf("%s is writable by other users (mode %04o)", made.what, perm)).withSeverity(e.unsafe())
		case perm != made.want:
			return incorrect(fmt.Sprintf("%s has mode %04o instead of %04o, so other users may be able to read it", made.what, perm, made.want)).withSeverity(severityWarning)
		}
	}
	return passed()
}

// unsafe returns the severity of a directory that others can write to.
func (e *checker) unsafe() checkSeverity {
	if e.AllowUnsafeRoot {
		return severityWarning
	}
	return severityFail
}

func (e *checker) exclusiveCreate() finding {
	if _, err := e.create("once"); err != nil {
		return failed(err)
	}
	f, err := e.scratch.Create("once")
	switch {
	case err == nil:
		return incorrect("the call succeeded although the file exists" + alsoFailed(f.Close()))
	case !errors.Is(err, fs.ErrExist):
		return failed(err)
	}
	return passed()
}

func (e *checker) renameOver() finding {
	newer, err := e.pair("newer", "older")
	if err != nil {
		return failed(err)
	}
	if err := e.scratch.Rename("newer", "older"); err != nil {
		return failed(err)
	}
	return e.moved("newer", "older", newer)
}

// pair creates two files and returns the identity of the first.
func (e *checker) pair(first, second string) (fsguard.Identity, error) {
	id, err := e.create(first)
	if err != nil || second == "" {
		return id, err
	}
	_, err = e.create(second)
	return id, err
}

// moved checks that a rename moved a file intact.
func (e *checker) moved(from, to string, id fsguard.Identity) finding {
	if _, err := e.scratch.Lstat(from); !errors.Is(err, fs.ErrNotExist) {
		return incorrect("the old name still exists" + alsoFailed(err))
	}
	f, err := e.scratch.Open(to)
	if err != nil {
		return incorrect("the new name cannot be opened" + alsoFailed(err))
	}
	defer f.Close()
	info, err := f.Info()
	if err != nil {
		return failed(err)
	}
	text, err := fsguard.ReadAll(f, 64)
	switch {
	case err != nil:
		return failed(err)
	case info.Identity != id:
		return incorrect("the new name refers to a different file")
	case string(text) != from:
		return incorrect("the file's contents changed")
	}
	return passed()
}

func (e *checker) renameNoReplace() finding {
	free, err := e.pair("free", "taken")
	if err != nil {
		return failed(err)
	}
	err = e.scratch.MoveNew("free", e.scratch, "taken")
	switch {
	case err == nil:
		return incorrect("the call replaced an existing file")
	case !errors.Is(err, fs.ErrExist):
		return failed(err)
	}
	if err := e.scratch.MoveNew("free", e.scratch, "elsewhere"); err != nil {
		return failed(err)
	}
	return e.moved("free", "elsewhere", free)
}

// hardLink also detects proot's emulated links on Android, where the new name
// is a symlink or the link count stays at one.
func (e *checker) hardLink() finding {
	id, err := e.create("first")
	if err != nil {
		return failed(err)
	}
	if err := e.scratch.Link("first", e.scratch, "second"); err != nil {
		return failed(err)
	}
	info, err := e.scratch.Lstat("second")
	switch {
	case err != nil:
		return failed(err)
	case info.Mode.Type() == fs.ModeSymlink:
		return incorrect("the call created a symlink, as proot's link2symlink does")
	case info.Identity != id:
		return incorrect("the link refers to a different file")
	case info.Links != 2:
		return incorrect(fmt.Sprintf("the link count is %d, want 2", info.Links))
	}
	return passed()
}

func (e *checker) nameCase() finding {
	if _, err := e.create("case"); err != nil {
		return failed(err)
	}
	_, err := e.scratch.Lstat("CASE")
	switch {
	case err == nil:
		return informational("case-insensitive")
	case errors.Is(err, fs.ErrNotExist):
		return informational("case-sensitive")
	}
	return failed(err)
}

func alsoFailed(err error) string {
	if err == nil {
		return ""
	}
	return ": " + errorText(err)
}
