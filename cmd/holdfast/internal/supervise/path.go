//go:build unix

package supervise

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"example.com/holdfast/internal/android"
)

// Self returns the path and the arguments that run this program again with
// args, which start with the name that the new process should have.
func Self(args ...string) (path string, argv []string, err error) {
	if self := android.Self; self.Linker != "" {
		return self.Linker, linkerArgs(self.Program, args), nil
	}
	// This path keeps working after the file has been replaced or removed.
	if path := "/proc/self/exe"; runnable(path) == nil {
		return path, args, nil
	}
	if path, err := os.Executable(); err == nil {
		return path, args, nil
	}
	path, err = LookPath(os.Args[0], os.Getenv("PATH"))
	if err != nil {
		return "", nil, fmt.Errorf("find own executable: %w", err)
	}
	return path, args, nil
}

// linkerArgs returns the arguments with which the system linker runs program.
func linkerArgs(program string, args []string) []string {
	return append([]string{args[0], program}, args[1:]...)
}

// LookPath finds a program in path as a shell does. exec.LookPath calls
// faccessat2, which Android forbids.
//
// A scheduler may set no PATH, or one for another system. An empty path stands
// for the usual directories, and Termux's own is always searched last.
func LookPath(name, path string) (string, error) {
	if strings.Contains(name, "/") {
		name = underPrefix(name)
		if err := runnable(name); err != nil {
			return "", fmt.Errorf("%s: %w", name, err)
		}
		return filepath.Abs(name)
	}
	dirs := filepath.SplitList(cmp.Or(path, "/bin:/usr/bin"))
	if prefix := android.Prefix(os.Getenv); prefix != "" {
		dirs = append(dirs, filepath.Join(prefix, "bin"))
	}
	for _, dir := range dirs {
		if dir == "" {
			dir = "."
		}
		if at := underPrefix(filepath.Join(dir, name)); runnable(at) == nil {
			return filepath.Abs(at)
		}
	}
	return "", fmt.Errorf("%s: not found in PATH", name)
}

// underPrefix returns Termux's own version of a program in one of the usual
// directories, which Android lacks. It returns any other path unchanged.
func underPrefix(path string) string {
	prefix := android.Prefix(os.Getenv)
	if prefix == "" {
		return path
	}
	switch dir, name := filepath.Split(path); dir {
	case "/bin/", "/usr/bin/", "/usr/local/bin/":
		own := filepath.Join(prefix, "bin", name)
		// Android 10 has a few programs in /bin. If neither exists, errors should
		// name the one that can be installed.
		if runnable(own) == nil || runnable(path) != nil {
			return own
		}
	}
	return path
}

func runnable(path string) error {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return errors.Unwrap(err) // callers name the path
	case info.IsDir():
		return errors.New("is a directory")
	case info.Mode().Perm()&0o111 == 0:
		return errors.New("is not executable")
	}
	return nil
}
