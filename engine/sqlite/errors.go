package sqlite

import (
	"errors"
	"fmt"
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// errBusy is returned when a call did not get a connection or SQLite's write
// lock in time; see [Options.BusyTimeout].
var errBusy = rules.Subclass("the database is busy", queue.ErrUnavailable)

// sqliteFull is the text of SQLITE_FULL.
const sqliteFull = "database or disk is full"

// errorTexts identifies errors from the driver. Every driver has its own error
// type, but all report the text of sqlite3_errstr or sqlite3_errmsg.
var errorTexts = []struct {
	text  string
	class error
}{
	{"database is locked", errBusy},
	{"database table is locked", errBusy}, // with cache=shared
	{"database schema is locked", errBusy},
	{"locking protocol", errBusy},
	{sqliteFull, queue.ErrFull},
	{"no space left on device", queue.ErrFull},
	{"disk quota exceeded", queue.ErrFull},
	{"database disk image is malformed", queue.ErrCorrupt},
	{"malformed database schema", queue.ErrCorrupt},
	{"no such table: holdfast_", queue.ErrCorrupt},
	{"no such index: holdfast_", queue.ErrCorrupt},
	{"constraint failed", queue.ErrCorrupt},
	{"file is not a database", fmt.Errorf("it is another kind of file, or its header is damaged: %w", queue.ErrVersion)},
	{"attempt to write a readonly database", queue.ErrReadOnly},
	{"sql: database is closed", queue.ErrClosed},
}

// fromDriver adds the matching sentinel to an error from package database/sql.
func fromDriver(err error) error {
	if err == nil {
		return nil
	}
	for _, known := range errorTexts {
		if strings.Contains(err.Error(), known.text) {
			return fmt.Errorf("%w: %w", err, known.class)
		}
	}
	return err
}

// fromCore reports records that contradict each other as corruption.
func fromCore(err error) error {
	if errors.Is(err, core.ErrInconsistent) {
		return fmt.Errorf("%w: %w", err, queue.ErrCorrupt)
	}
	return err
}

func isBusy(err error) bool { return errors.Is(err, errBusy) }
