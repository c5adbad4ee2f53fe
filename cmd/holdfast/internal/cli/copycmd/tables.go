//go:build unix

package copycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/emptyfile"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/transfer"
)

// salvageWithTables salvages into a new database that also has the application's
// tables. It builds that in a temporary directory, so that a second run cannot
// keep the first one's copy of the tables, which may be out of date by then.
func (c *command) salvageWithTables(ctx context.Context, tables, lost string) (report transfer.SalvageReport, err error) {
	if c.to.Engine() != storeurl.SQLite {
		return report, clierr.Usagef("--tables-from needs a database as the destination: --to sqlite:PATH")
	}
	if u, err := storeurl.Parse(tables); err == nil && u.Engine() == storeurl.SQLite {
		path := strings.TrimPrefix(tables, "sqlite:")
		return report, clierr.Usagef("give the database's file name, not a URL: --tables-from %s", display.ShellQuote(path))
	}
	final := c.to
	c.Select(final)
	if err := checkNoDatabase(final.Path()); err != nil {
		return report, err
	}
	dir, err := os.MkdirTemp(filepath.Dir(final.Path()), filepath.Base(final.Path())+".holdfast-partial-")
	if errors.Is(err, fs.ErrNotExist) {
		return report, clierr.With(err, clierr.Details{Advice: "create the parent directory first"})
	}
	if err != nil {
		return report, err
	}
	defer os.RemoveAll(dir)
	dir, err = filepath.Abs(dir)
	if err != nil {
		return report, err
	}
	built := filepath.Join(dir, "new.db")
	before, err := copyTables(ctx, tables, built)
	if err != nil {
		return report, explainTablesError(err, tables)
	}

	c.to, err = storeurl.Parse("sqlite:" + built)
	if err != nil {
		return report, err
	}
	report, err = c.fill(ctx, lost)
	c.to = final
	if err != nil {
		return report, err
	}
	c.Select(final)
	after, err := stateOf(before.path)
	if err != nil {
		return report, err
	}
	if !slices.Equal(before.files, after.files) {
		// The lost-and-found file would be in the way of the next run.
		return report, errors.Join(fmt.Errorf("%s has changed: %w", tables, transfer.ErrInUse), os.Remove(lost))
	}
	return report, publishDatabase(built, final.Path(), before.path)
}

// checkNoDatabase also refuses a log without its database, which SQLite would
// apply to the new one.
func checkNoDatabase(path string) error {
	for _, suffix := range salvage.DatabaseSuffixes {
		_, err := os.Lstat(path + suffix)
		if err == nil {
			return clierr.Usagef("with --tables-from, --to must be a new file, but %s exists", path+suffix)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// databaseState shows whether a database was written.
type databaseState struct {
	path  string // without symlinks, since the log is beside the real file
	files []fileState
}

type fileState struct {
	suffix         string
	size, modified int64
}

func stateOf(path string) (s databaseState, err error) {
	s.path, err = filepath.EvalSymlinks(path)
	if err != nil {
		return s, err
	}
	for _, suffix := range salvage.DatabaseSuffixes {
		if suffix == "-shm" { // it holds no contents, and readers change it
			continue
		}
		info, err := os.Stat(s.path + suffix)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return s, err
		case suffix == "" || info.Size() > 0: // a reader may create an empty log
			s.files = append(s.files, fileState{suffix, info.Size(), info.ModTime().UnixNano()})
		}
	}
	return s, nil
}

// copyTables creates the database to with all of from except its store. This
// process must have no connection to from: closing the file would drop its locks.
func copyTables(ctx context.Context, from, to string) (databaseState, error) {
	state, err := stateOf(from)
	if err != nil {
		return state, err
	}
	scratch := to + ".scratch"
	for _, f := range state.files {
		if err := copyFile(state.path+f.suffix, scratch+f.suffix); err != nil {
			return state, err
		}
	}
	if err := os.WriteFile(to, nil, 0o600); err != nil {
		return state, err
	}
	if err := extractTables(ctx, scratch, to); err != nil {
		return state, cmp.Or(ctx.Err(), err)
	}
	return state, os.Remove(scratch)
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close() // only read
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return cmp.Or(err, out.Close())
}

func explainTablesError(err error, tables string) error {
	details := clierr.Details{External: true}
	switch text := err.Error(); {
	case strings.Contains(text, "no such collation"), strings.Contains(text, "no such function"), strings.Contains(text, "unknown function"):
		details.Advice = "only the application can copy them; salvage without --tables-from, and let it copy its tables into the new database"
	case strings.Contains(text, "malformed"), strings.Contains(text, "not a database"):
		details.Advice = "they are damaged too; give --tables-from a backup of that database"
	}
	return clierr.With(fmt.Errorf("copying the application's tables from %s: %w", tables, err), details)
}

// publishDatabase gives the closed database built the owner and mode of like, and
// moves it to path durably.
func publishDatabase(built, path, like string) error {
	if _, err := os.Lstat(built + "-wal"); !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(err, errors.New("SQLite could not move its log into the new database; check the disk and its free space"))
	}
	info, err := os.Stat(like)
	if err != nil {
		return err
	}
	mode := info.Mode().Perm() | 0o600
	// Only root can give a file away, but a member can keep its group.
	if uid, gid := emptyfile.Owner(info); os.Chown(built, uid, gid) != nil && os.Chown(built, -1, gid) != nil {
		mode &^= 0o070 // another group must not get that access
	}
	_ = os.Chmod(built, mode) // fails on filesystems that have one mode for all files
	if err := syncPath(built); err != nil {
		return err
	}
	if err := checkNoDatabase(path); err != nil {
		return err
	}
	if err := os.Rename(built, path); err != nil { // the commit point
		return err
	}
	return syncPath(filepath.Dir(path))
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return cmp.Or(f.Sync(), f.Close())
}

// replaceCommand returns a shell command that puts the new database in the place
// of the damaged one, which it keeps. The old log must move too, or SQLite would
// apply it to the new database.
func replaceCommand(damaged, salvaged string) (string, error) {
	damaged, err := filepath.EvalSymlinks(damaged)
	if err != nil {
		return "", err
	}
	damaged, err = filepath.Abs(damaged)
	if err != nil {
		return "", err
	}
	salvaged, err = filepath.Abs(salvaged)
	if err != nil {
		return "", err
	}
	const script = `sh -ec 'mkdir "$1.damaged"; for s in "" -wal -shm -journal; do [ ! -e "$1$s" ] || mv "$1$s" "$1.damaged"; done; ` +
		`[ ! -e "$2-wal" ] || mv "$2-wal" "$1-wal"; mv "$2" "$1"; sync' sh `
	return script + display.ShellQuote(damaged) + " " + display.ShellQuote(salvaged), nil
}
