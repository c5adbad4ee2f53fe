package sqlite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// inotifyEvents implements logEvents with inotify, which opens no file. It
// watches the directory, because SQLite deletes and recreates the log.
//
// It does not use fsnotify, which wakes two goroutines for each of the many
// writes of a commit. Here the kernel merges them until the next wait.
type inotifyEvents struct {
	inotify *os.File
	name    string
	buffer  []byte
}

func watchLog(path string) (logEvents, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, err
	}
	e := &inotifyEvents{os.NewFile(uintptr(fd), "inotify"), filepath.Base(path), make([]byte, 32<<10)}
	if _, err := unix.InotifyAddWatch(fd, filepath.Dir(path), unix.IN_MODIFY|unix.IN_ONLYDIR); err != nil {
		e.close()
		return nil, err
	}
	return e, nil
}

func (e *inotifyEvents) wait(d time.Duration) (written bool, err error) {
	if err := e.inotify.SetReadDeadline(time.Now().Add(d)); err != nil {
		return false, err
	}
	for {
		n, err := e.inotify.Read(e.buffer)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		if e.concernsLog(e.buffer[:n]) {
			return true, nil
		}
	}
}

// concernsLog decodes a sequence of struct inotify_event (inotify(7)). An event
// without a name means that others were dropped.
func (e *inotifyEvents) concernsLog(events []byte) bool {
	const lengthOffset = 12
	for len(events) >= unix.SizeofInotifyEvent {
		end := unix.SizeofInotifyEvent + int(binary.NativeEndian.Uint32(events[lengthOffset:]))
		name := bytes.TrimRight(events[unix.SizeofInotifyEvent:end], "\x00")
		if len(name) == 0 || string(name) == e.name {
			return true
		}
		events = events[end:]
	}
	return false
}

func (e *inotifyEvents) close() { _ = e.inotify.Close() }
