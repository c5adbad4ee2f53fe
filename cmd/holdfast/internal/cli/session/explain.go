//go:build unix

package session

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/server"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

const allowUnsafeRoot = "add --allow-unsafe-root to each command"

// explain returns the text of an error with its remedy, and a suggested command
// or "".
func (sess *Session) explain(err error, k clierr.Kind, f clierr.Details) (text, run string) {
	run = sess.NextCommand(k, f)
	text = strings.ReplaceAll(sess.Redact(err.Error()), "\n", " ")
	// These errors follow a sentence that already says more.
	for _, vague := range []error{queue.ErrInvalid, queue.ErrLeased, errors.ErrUnsupported, server.ErrAddress} {
		if k.Err == vague || k.Err == clierr.ErrUsage {
			text = strings.TrimSuffix(text, ": "+vague.Error())
		}
	}
	if k.Err == context.Canceled {
		text = strings.Replace(text, k.Err.Error(), "interrupted", 1)
	}
	if stale, ok := errors.AsType[*holdfast.StaleLockError](err); ok {
		text = strings.Replace(text, stale.Error(), stale.Reason(), 1) // the exact command follows
	}
	if e, ok := errors.AsType[core.RemedyError](err); ok && f.Advice == "" && !f.External {
		text = strings.Replace(text, "; "+e.Remedy(), "", 1) // it follows as advice or as a command
	}
	if shared, ok := errors.AsType[*filestore.SharedDirError](err); ok {
		advice, chmod := shared.Advice(allowUnsafeRoot)
		text = strings.Replace(text, shared.Error(), shared.Reason+"; "+advice, 1)
		if len(chmod) == 0 {
			return text, ""
		}
		return text, sess.Suggest("chmod 700 %s", chmod)
	}
	if flow, ok := errors.AsType[*queue.FailedFlowError](err); ok {
		root := flow.Root // its ID alone may select another message
		text += " (" + sess.Suggest("holdfast cancel %s %s --generation %s {store}", root.Queue, root.ID, root.Generation) + ")"
	}
	switch {
	case k.Err == queue.ErrChildLost:
		text += "; should the parent run anyway?"
	case k.Err == queue.ErrImporting && f.Advice == "":
		text += "; finish or abandon the v1 import first"
	case sess.isV1Directory(k):
		text += "; this is a v1 queue directory: create a store elsewhere and import it"
		run = "holdfast import-v1 --help"
	case k.Exit != clierr.ExitUsage && !f.External && mayBeDatabase(sess.Dir):
		text += "; if this is a SQLite database, put sqlite: before its path"
		run = sess.Suggest("holdfast status --store sqlite:%s", sess.Dir)
	case k.Err == queue.ErrNoStore && sess.IsFile() && !f.External && f.Path == "" && f.Run == "":
		var more string
		more, k.Next = explainNoStore(cmp.Or(sess.Dir, "."))
		if errors.Is(err, fs.ErrNotExist) {
			text = k.Err.Error()
		}
		text += more
		run = sess.NextCommand(k, f)
	}
	if advice := sess.advice(err, k, f); advice != "" {
		text += "; " + advice
		run = ""
	}
	return text, run
}

// advice returns the remedy to print instead of a command, or "".
func (sess *Session) advice(err error, k clierr.Kind, f clierr.Details) string {
	advice := cmp.Or(f.Advice, clierr.AdviceFor(k, err))
	if advice == clierr.Salvage && sess.URL.Engine() == storeurl.SQLite {
		advice += " (if the database also has your own tables, add --tables-from FILE)"
	}
	return advice
}

// Outage returns the health finding for a store that cannot be opened.
func (sess *Session) Outage(err error) queue.Finding {
	k := clierr.KindOf(err)
	f := clierr.DetailsOf(err)
	text, run := sess.explain(err, k, f)
	finding := queue.Finding{Code: queue.FindingUnavailable, Severity: queue.Outage}
	advice := sess.advice(err, k, f)
	finding.Detail = strings.TrimSuffix(text, "; "+advice)
	finding.Remedy = cmp.Or(advice, "correct what the error names")
	if k.Err == queue.ErrFull {
		finding.Code = queue.FindingLowSpace
		finding.Remedy = "free some space on the store's disk"
	} else if run != "" {
		finding.Remedy = "run " + sess.Redact(run)
	}
	if shared, ok := errors.AsType[*filestore.SharedDirError](err); ok {
		remedy, chmod := shared.Advice(allowUnsafeRoot)
		finding.Detail = shared.Reason
		finding.Remedy = remedy
		if len(chmod) > 0 {
			finding.Remedy += ": " + sess.Redact(run)
		}
	}
	return finding
}
