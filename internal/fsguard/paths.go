//go:build unix

package fsguard

// Paths is like [OS] but resolves names by full path instead of relative to a
// directory descriptor.
//
// A Dir still holds a descriptor for fsync, flock and fstat. Each call on a
// name checks that the path refers to that directory and returns ErrMoved
// otherwise. Unlike OS, this can race with a program that swaps directories.
// Relative paths use the working directory at the time of each call.
func Paths() FS { return pathFS{} }

type pathFS struct{ osFS }

func (pathFS) OpenRoot(path string) (Dir, error) {
	d, err := openRoot(path)
	if err != nil {
		return nil, wrap(OpOpenRoot, path, rootError(path, err))
	}
	return d, nil
}

func openRoot(path string) (*pathDir, error) {
	fd, err := openPath(path)
	if err != nil {
		return nil, err
	}
	return newPathDir(fd, path, path, false)
}
