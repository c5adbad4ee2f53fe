//go:build unix

package importv1

import (
	"errors"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/migrate"
	"example.com/holdfast/queue"
	v1 "example.com/holdfast/v1"
)

// explainMarker adds advice when a marker assigns the directory to another
// import. It suggests commands for this store only if the marker names it.
func explainMarker(sess *session.Session, c *options, err error, where *migrate.MarkerError, f *clierr.Details) error {
	there := *c
	there.queue = where.Queue
	switch {
	case where.NotInStore:
		return explainForgotten(sess, err, where, f)
	case errors.Is(err, migrate.ErrFailedTaken) && (c.abandon || c.remove):
		f.Advice = "leave --failed out"
	case errors.Is(err, migrate.ErrFailedTaken):
		look := *c
		look.failed, look.dryRun = "", true
		f.Run = commandLine(sess, &look, look.repeatFlags()...)
	case errors.Is(err, migrate.ErrOtherRole):
		f.Advice = "name the directory of the queue with --from, and its failed directory with --failed"
	case where.OtherStore && errors.Is(err, migrate.ErrClosedSource):
		f.Advice = "that store has it; nothing of it goes into this one"
	case where.OtherStore && c.remove:
		f.Advice = "name that store (--dir): only it can tell that everything came over"
	case where.OtherStore:
		f.Advice = "go on with it there (--dir), or take it back there; if that store is lost for good, docs/guides/from-v1.md says what to do"
	case errors.Is(err, migrate.ErrClosedSource):
		f.Run = sess.Suggest("holdfast status %s {store}", f.Queue)
	case errors.Is(err, migrate.ErrNotClosed):
		there = options{from: c.from, queue: where.Queue}
		f.Run = commandLine(sess, &there, there.repeatFlags()...)
	case c.abandon:
		f.Run = commandLine(sess, &there, "--abandon")
	case c.remove:
		f.Run = commandLine(sess, &there, "--remove-source")
	default:
		if where.Queue == c.queue { // only the failed directory differs
			there.failed = ""
		}
		f.Run = commandLine(sess, &there, there.repeatFlags()...)
	}
	return err
}

// explainForgotten suggests the next recovery step for a store that was
// restored from a backup older than the end of the import.
func explainForgotten(sess *session.Session, err error, where *migrate.MarkerError, f *clierr.Details) error {
	if where.Open {
		f.Run = commandLine(sess, &options{queue: where.Queue}, "--abandon")
		return hinted(err, "if it was: take back what is open there, then run this again")
	}
	f.Run = "rm " + display.ShellQuote(where.Dir+"/"+v1.MarkerFile)
	if where.FailedDir != "" {
		f.Run += " " + display.ShellQuote(where.FailedDir+"/"+v1.MarkerFile)
	}
	return hinted(err, "if it was: nothing of it is in the store; remove the markers, then import again: what had been done already comes again")
}

// explainTaken adds advice for ID conflicts. Choosing another queue helps only
// with live messages, because failed names are scoped by namespace.
func explainTaken(sess *session.Session, err error, f *clierr.Details) error {
	f.Run = sess.Suggest("holdfast ls %s {store}", f.Queue)
	if errors.Is(err, queue.ErrDuplicate) {
		err = hinted(err, "take another queue, or let those messages be settled first")
	}
	if errors.Is(err, queue.ErrFailedExists) {
		if !errors.Is(err, queue.ErrDuplicate) {
			f.Run = sess.Suggest("holdfast failed ls {store}")
		}
		err = hinted(err, "if those failed messages came from the same shared failed directory, with another queue, leave --failed out; else reprocess or purge them first")
	}
	return err
}
