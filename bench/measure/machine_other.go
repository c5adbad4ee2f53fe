//go:build unix && !linux

package measure

import (
	"errors"
	"fmt"
	"runtime"
)

func deviceNumber(string) (major, minor uint32, err error) {
	return 0, 0, errors.ErrUnsupported
}

// Machine describes the hardware and software, omitting host names and paths.
func Machine(string, *Device) string {
	return fmt.Sprintf("%d cores (%s), %s, %s", runtime.NumCPU(), runtime.GOARCH, runtime.GOOS, runtime.Version())
}

// Filesystem returns a placeholder: detection requires Linux.
func Filesystem(string) string { return "unknown filesystem" }

// Memory returns "": tmpfs detection requires Linux.
func Memory() string { return "" }
