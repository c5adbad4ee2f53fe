//go:build unix && !linux

package supervise

import (
	"errors"
	"os"
)

const maxPID = 99999 // PID_MAX of macOS and FreeBSD

func becomeSubreaper() bool         { return false }
func isChild(int) bool              { return false }
func growPipe(fd, size int)         {}
func memoryFile() (*os.File, error) { return nil, errors.ErrUnsupported }
func listProcs() []proc             { return probeProcs() }
