//go:build !linux

package sqlite

import (
	"errors"
	"time"
)

// logEvents is not available here. Watching a directory with kqueue opens its
// files, and closing the database or its -shm file would drop the driver's locks.
type logEvents struct{}

func watchLog(string) (*logEvents, error) { return nil, errors.ErrUnsupported }

func (*logEvents) wait(time.Duration) (bool, error) { return false, errors.ErrUnsupported }

func (*logEvents) close() {}
