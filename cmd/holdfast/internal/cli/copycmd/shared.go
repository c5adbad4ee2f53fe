//go:build unix

package copycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
)

const skipAdvice = "add --skip-damaged to leave out and list such messages"

func skipDamagedFlag(cmd *cobra.Command, value *bool) {
	cmd.Flags().BoolVar(value, "skip-damaged", false, "leave out and list messages whose payload is damaged; they count as failed and purged")
}

func listSkipped(w io.Writer, skipped []transfer.Skipped) {
	for _, m := range skipped {
		fmt.Fprintf(w, "skipped %s/%s (%s): its payload is damaged\n", m.Queue, m.ID, m.State)
	}
}

// checkNotDatabaseFile refuses a stream that is a file of the selected SQLite
// database. Call it before the database is opened, which may delete that file.
func checkNotDatabaseFile(sess *session.Session, stream any) error {
	file, ok := stream.(*os.File)
	if !ok || sess.IsFile() || sess.URL.Path() == "" {
		return nil
	}
	opened, err := file.Stat()
	if err != nil {
		return err
	}
	database := sess.URL.Path()
	if resolved, err := filepath.EvalSymlinks(database); err == nil { // it may not exist yet
		database = resolved
	}
	for _, suffix := range salvage.DatabaseSuffixes {
		if info, err := os.Stat(database + suffix); err == nil && os.SameFile(info, opened) {
			return clierr.Usagef("%s belongs to the database, and SQLite may delete it; give the backup another name", database+suffix)
		}
	}
	return nil
}

// openOrCreate opens or creates the selected store. It finishes a creation that
// an earlier run did not.
func openOrCreate(ctx context.Context, sess *session.Session, forRestore bool) (session.Store, error) {
	o := sess.StoreOptions()
	o.ForRestore = forRestore
	o.File.ForRestore = forRestore
	if !sess.IsFile() {
		return storeurl.OpenOrCreate(ctx, sess.URL.Raw(), o)
	}
	target, err := holdfast.OpenOrCreate(ctx, sess.Dir, o.File)
	if errors.Is(err, holdfast.ErrInterruptedInit) {
		return sess.Engine.Resume(ctx, sess.Dir, o.File)
	}
	if err != nil {
		return nil, err
	}
	return target, nil
}

// terminalProgress keeps one line on stderr up to date, if that is a terminal.
func terminalProgress(sess *session.Session) (update func(transfer.Phase, int64, int64), finish func()) {
	if sess.JSON || !sess.IsTerminal(sess.Stderr) {
		return nil, func() {}
	}
	var printed time.Time
	update = func(phase transfer.Phase, done, _ int64) {
		if now := sess.Now(); now.Sub(printed) >= 200*time.Millisecond {
			printed = now
			fmt.Fprintf(sess.Stderr, "\r%s: %s\x1b[K", phase, display.Plural(done, "message"))
		}
	}
	return update, func() { fmt.Fprint(sess.Stderr, "\r\x1b[K") }
}
