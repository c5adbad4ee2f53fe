//go:build unix

package supervise

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// executable returns a path that runs this program. The one in /proc keeps
// working after the file has been replaced or removed.
func executable() (string, error) {
	if path := "/proc/self/exe"; runnable(path) == nil {
		return path, nil
	}
	if path, err := os.Executable(); err == nil {
		return path, nil
	}
	return LookPath(os.Args[0], os.Getenv("PATH"))
}

// LookPath finds a program in path as a shell does. exec.LookPath calls
// faccessat2, which Android forbids.
func LookPath(name, path string) (string, error) {
	if strings.Contains(name, "/") {
		if err := runnable(name); err != nil {
			return "", fmt.Errorf("%s: %w", name, err)
		}
		return filepath.Abs(name)
	}
	for _, dir := range filepath.SplitList(path) {
		if dir == "" {
			dir = "."
		}
		if at := filepath.Join(dir, name); runnable(at) == nil {
			return filepath.Abs(at)
		}
	}
	return "", fmt.Errorf("%s: not found in PATH", name)
}

func runnable(path string) error {
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return err
	case info.IsDir():
		return errors.New("is a directory")
	case info.Mode().Perm()&0o111 == 0:
		return errors.New("is not executable")
	}
	return nil
}

// forkExec starts a program. Like a shell, it runs a script that has no #! line
// with sh.
func forkExec(path string, args []string, attr *syscall.ProcAttr) (int, error) {
	pid, err := syscall.ForkExec(path, args, attr)
	if err != syscall.ENOEXEC || !isPlainScript(path) {
		return pid, err
	}
	sh, err := LookPath("sh", os.Getenv("PATH"))
	if err != nil {
		return 0, err
	}
	return syscall.ForkExec(sh, append([]string{"sh", path}, args[1:]...), attr)
}

// isPlainScript reports whether path holds text without a #! line. An empty
// file does not count: a truncated program would succeed without doing anything.
func isPlainScript(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	head := make([]byte, 128)
	n, _ := f.Read(head) // exec reports an unreadable file
	return n > 0 && bytes.IndexByte(head[:n], 0) < 0 && !bytes.HasPrefix(head, []byte("#!"))
}
