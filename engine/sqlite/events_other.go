//go:build !linux

package sqlite

import "errors"

// watchLog is not available here. Watching a directory with kqueue opens its
// files, and closing the database or its -shm file would drop the driver's locks.
func watchLog(string) (logEvents, error) { return nil, errors.ErrUnsupported }
