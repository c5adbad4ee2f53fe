//go:build unix

package copycmd

import (
	"errors"
	"path/filepath"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/migrate"
	"example.com/holdfast/queue"
	v1 "example.com/holdfast/v1"
)

// explainMarker adds advice when a marker assigns the directory to another
// import. It suggests commands for this store only if the marker names it.
func explainMarker(sess *session.Session, c *options, err error, where *migrate.MarkerError, f *clierr.Details) error {
	original := *c
	original.queue = where.Queue
	failedTaken := where.GivenAsFailed && where.ImportedAsFailed
	switch {
	case where.NotInStore:
		return explainRestored(sess, err, where, f)
	case failedTaken && (c.abandon || c.remove):
		f.Advice = "omit --failed"
	case failedTaken:
		preview := *c
		preview.failed = ""
		preview.dryRun = true
		f.Run = repeatCommand(sess, &preview)
	case where.GivenAsFailed != where.ImportedAsFailed:
		f.Advice = "pass the queue directory as --from and its failed directory as --failed"
	case where.OtherStore && errors.Is(err, migrate.ErrClosedSource):
		f.Advice = "its messages are in that store, so pass it as --dir"
	case where.OtherStore && c.remove:
		f.Advice = "pass that store as --dir, because only it can confirm the import"
	case where.OtherStore:
		f.Advice = "pass that store as --dir to resume or abandon the import; if it is lost, see docs/guides/from-v1.md"
	case errors.Is(err, migrate.ErrClosedSource):
		f.Run = sess.Suggest("holdfast status %s {store}", f.Queue)
	case errors.Is(err, migrate.ErrNotClosed):
		original = options{from: c.from, queue: where.Queue}
		f.Run = repeatCommand(sess, &original)
	case c.abandon:
		f.Run = commandLine(sess, &original, "--abandon")
	case c.remove:
		f.Run = commandLine(sess, &original, "--remove-source")
	default:
		if where.Queue == c.queue { // only the failed directory differs
			original.failed = ""
		}
		f.Run = repeatCommand(sess, &original)
	}
	return err
}

// explainRestored suggests the next recovery step for a store that was
// restored from a backup older than the end of the import.
func explainRestored(sess *session.Session, err error, where *migrate.MarkerError, f *clierr.Details) error {
	if where.Open {
		f.Run = commandLine(sess, &options{queue: where.Queue}, "--abandon")
		return hinted(err, "if so, abandon the unfinished import and try again")
	}
	f.Run = sess.Suggest("rm %s", markerFiles(where.Dir, where.FailedDir))
	return hinted(err, "if so, remove the marker files and import again; messages completed since then will be delivered again")
}

// markerFiles returns the path of the import marker in each directory that is set.
func markerFiles(dirs ...string) (files []string) {
	for _, dir := range dirs {
		if dir != "" {
			files = append(files, filepath.Join(dir, v1.MarkerFile))
		}
	}
	return files
}

// explainTaken adds advice for ID conflicts. Choosing another queue helps only
// with live messages, because failed names are scoped by namespace.
func explainTaken(sess *session.Session, err error, f *clierr.Details) error {
	f.Run = sess.Suggest("holdfast ls %s {store}", f.Queue)
	if errors.Is(err, queue.ErrDuplicate) {
		err = hinted(err, "choose another --queue, or wait until those messages finish")
	}
	if errors.Is(err, queue.ErrFailedExists) {
		if !errors.Is(err, queue.ErrDuplicate) {
			f.Run = sess.Suggest("holdfast ls --state failed {store}")
		}
		err = hinted(err, "reprocess or purge those failed messages first, or omit --failed if they came from an "+
			"earlier import of the same directory")
	}
	return err
}
