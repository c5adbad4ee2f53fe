//go:build unix && !holdfast_lite

package storeurl

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/internal/emptyfile"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
)

// sqliteIdleConns covers the store's writer and its concurrent reads.
const sqliteIdleConns = 5

// openSQLite opens a store on a connection pool of its own.
func openSQLite(ctx context.Context, m mode, path string, o *Options) (queue.Store, error) {
	driver, err := sqliteDriver(o.SQLiteDriver)
	if err != nil {
		return nil, err
	}
	if m != openExisting {
		if err := emptyfile.Create(path, shareLikeDirectory); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	if err := checkDatabaseFile(path); err != nil {
		return nil, err
	}
	db, err := sql.Open(driver, sqliteDSN(path))
	if err != nil {
		return nil, err
	}
	db.SetMaxIdleConns(sqliteIdleConns)

	var options sqlite.Options
	if o.SQLite != nil {
		options = *o.SQLite
	}
	options.CloseDB = true
	open := sqlite.Open
	switch m {
	case createNew:
		open = sqlite.Create
	case openOrCreate:
		open = sqlite.OpenOrCreate
	}
	s, err := open(ctx, db, &options)
	if err != nil {
		_ = db.Close() // err is the one to report
		return nil, explainSQLite(err, path)
	}
	return s, nil
}

// openDamagedSQLite opens the database read-only, so that closing it does not even
// move the log into it.
func openDamagedSQLite(ctx context.Context, path string, o *Options) (queue.DamagedStore, error) {
	driver, err := sqliteDriver(o.SQLiteDriver)
	if err != nil {
		return nil, err
	}
	if err := checkDatabaseFile(path); err != nil {
		return nil, err
	}
	query := url.Values{"mode": {"ro"}, "modeof": {path}, "_pragma": {"busy_timeout(10000)", "temp_store(memory)"}, "_busy_timeout": {"10000"}}
	db, err := sql.Open(driver, sqliteURI(path, query))
	if err != nil {
		return nil, err
	}
	source, err := sqlite.OpenDamaged(ctx, db, &sqlite.Options{CloseDB: true})
	if err != nil {
		_ = db.Close() // err is the one to report
		return nil, explainSQLite(err, path)
	}
	return source, nil
}

// explainSQLite adds what the engine cannot know if the driver fails to connect:
// the path, and whether an I/O error comes from a full disk.
func explainSQLite(err error, path string) error {
	if strings.Contains(err.Error(), "disk I/O error") && !errors.Is(err, queue.ErrFull) && diskIsFull(path) {
		err = fmt.Errorf("%w: %w", err, queue.ErrFull)
	}
	if strings.HasPrefix(err.Error(), path) {
		return err
	}
	return fmt.Errorf("%s: %w", path, err)
}

// diskIsFull reports whether the -shm file of the database cannot fit.
func diskIsFull(path string) bool {
	const sharedMemoryBytes = 32 << 10
	dir, err := fsguard.OS().OpenRoot(filepath.Dir(path))
	if err != nil {
		return false
	}
	defer dir.Close()
	disk, err := dir.Space()
	return err == nil && disk.Free < sharedMemoryBytes
}

// sqliteDriver returns the name of the driver to use.
func sqliteDriver(name string) (string, error) {
	candidates := []string{"sqlite", "sqlite3"}
	if name != "" {
		candidates = []string{name}
	}
	registered := sql.Drivers()
	found := slices.DeleteFunc(candidates, func(c string) bool { return !slices.Contains(registered, c) })
	var reason string
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		reason = `must choose between the drivers "sqlite" and "sqlite3"; name the one that the program uses`
	case name != "":
		reason = fmt.Sprintf("is %q, but no such driver is registered; import it", name)
	default:
		reason = `is empty and no SQLite driver is registered; import one, such as _ "modernc.org/sqlite"`
	}
	return "", &queue.FieldError{Field: "SQLiteDriver", Reason: reason, Err: queue.ErrInvalid}
}

// shareLikeDirectory makes a new database writable for the owner of its directory,
// and for the group if that can write the directory: the application may be
// either. In a sticky directory such as /tmp, users keep their files to themselves.
func shareLikeDirectory(f *os.File) error {
	if runtime.GOOS == "android" { // an app is a single user
		return nil
	}
	dir, err := os.Stat(filepath.Dir(f.Name()))
	if err != nil {
		return err
	}
	uid, gid := emptyfile.Owner(dir)
	if os.Geteuid() == 0 && uid != 0 {
		if err := f.Chown(uid, gid); err != nil {
			return err
		}
	}
	if dir.Mode()&fs.ModeSticky != 0 {
		return nil
	}
	const groupWrite, otherWrite = 0o020, 0o002
	forGroup := dir.Mode()&groupWrite != 0
	if forGroup && f.Chown(-1, gid) == nil {
		_ = f.Chmod(0o660) // the result is checked below
	}
	created, err := f.Stat()
	if err != nil {
		return err
	}
	newUID, newGID := emptyfile.Owner(created)
	shared := newGID == gid && created.Mode()&groupWrite != 0
	switch {
	case created.Mode()&otherWrite != 0: // the filesystem has one mode for all files
		return nil
	case forGroup && !shared && dir.Mode()&otherWrite == 0:
		return cannotShare(fmt.Sprintf("group %d", gid))
	case uid == newUID, uid == 0, shared && emptyfile.IsMember(uid, gid):
		return nil
	}
	return cannotShare(fmt.Sprintf("user %d", uid))
}

func cannotShare(owner string) error {
	return fmt.Errorf("the directory belongs to %s, which might be unable to write a database that this user creates; "+
		"create it as %[1]s or as root, or first create an empty file with the permissions that you want: %w", owner, fs.ErrPermission)
}

func checkDatabaseFile(path string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: %w", path, queue.ErrNoStore)
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s: not a regular file: %w", path, queue.ErrVersion)
	}
	return nil
}

// sqliteDSN spells the required settings for modernc and ncruces (_pragma) and
// for mattn. Each driver ignores what it does not know, and the engine checks the
// result.
func sqliteDSN(path string) string {
	query := url.Values{
		"mode":   {"rw"},
		"modeof": {path}, // or ncruces creates the log by the umask
		"_pragma": {
			"busy_timeout(100)", // only for connecting: the engine does its own waiting

			// A commit changes a few bytes on each of several pages, so small
			// pages write less. This affects only a new file.
			"page_size(2048)",
			"synchronous(full)",
			"temp_store(memory)", // Android has no directory for temporary files
		},
		"_busy_timeout": {"100"},
		"_synchronous":  {"FULL"},
	}
	return sqliteURI(path, query)
}

func sqliteURI(path string, query url.Values) string {
	uri := url.URL{Scheme: "file", Path: path, RawQuery: strings.ReplaceAll(query.Encode(), "+", "%20")}
	return uri.String()
}
