//go:build unix

package clierr

import (
	"context"
	"errors"
	"io/fs"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/server"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/migrate"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	v1 "example.com/holdfast/v1"
	holdfast "example.com/holdfast/v2"
)

// A Kind maps a sentinel error to its stable JSON code, its exit code and a
// suggested command, if any. Next is a template for Session.Suggest that may
// also contain {command}, {dir} and the details {queue}, {id}, {generation},
// {name} and {namespace}. If a required detail is unknown, FallbackCommand is
// used instead.
type Kind struct {
	Err  error
	Code string
	Exit int
	Next string
}

// FileOnly reports whether Next makes sense only for the file engine.
func (k Kind) FileOnly() bool {
	return strings.Contains(k.Next, "{dir}") || strings.HasPrefix(k.Next, "holdfast recover") || strings.HasPrefix(k.Next, "holdfast collect")
}

// FallbackCommand is suggested when no more specific command applies.
const FallbackCommand = "holdfast status {store}"

// Kinds lists every sentinel, most specific first. The first match wins, and
// IOKind is the default. Errors share a code unless a caller can act on them
// differently, but each has its own suggested command.
var Kinds = []Kind{
	{ErrUsage, "usage", ExitUsage, "{command} --help"},
	{server.ErrAddress, "usage", ExitUsage, "{command} --help"},
	{ErrAmbiguous, "usage", ExitUsage, "holdfast ls {queue} {store}"},
	{ErrDemo, "check_failed", ExitOperator, "holdfast demo --keep"},
	{ErrFaults, "faults", ExitOperator, ""},
	{ErrDamagedPayloads, "damaged_payload", ExitOperator, "holdfast health {queue} {store}"},
	{ErrUnsuitableDir, "check_failed", ExitOperator, "df {dir}"},
	{ErrKillTest, "check_failed", ExitOperator, "holdfast version --json"},
	{ErrPowerTest, "check_failed", ExitOperator, "holdfast doctor {store}"},
	{ErrNoPowerCut, "nothing", ExitNothing, "rm -r {dir}/holdfast-power-test"},
	{ErrNoPowerTest, "nothing", ExitNothing, "holdfast doctor --power-test prepare {store}"},
	{ErrPowerTestExists, "refused", ExitRefused, "holdfast doctor --power-test check {store}"},
	{ErrPowerTestRunning, "refused", ExitRefused, ""}, // the message has the remedy
	{ErrPowerMemory, "refused", ExitRefused, "df {dir}"},
	{ErrJournal, "refused", ExitRefused, "{command} --help"},
	{ErrNoDirectory, "refused", ExitRefused, "mkdir -m 700 -p {dir}"},
	{ErrOverlap, "refused", ExitRefused, "{command} --help"},
	{ErrDeclined, "refused", ExitRefused, ""},
	{ErrEmpty, "empty", ExitNothing, "holdfast status {queue} {store}"},
	{errNothing, "nothing", ExitNothing, FallbackCommand},
	{ErrTimedOut, "timed_out", ExitNothing, "holdfast status {queue} {store}"},
	{ErrLive, "live", ExitNothing, "holdfast outcome {queue} {id} --wait {store}"},
	{ErrFailed, "message_failed", ExitFailed, "holdfast show {queue} {id} {store}"},
	{ErrCancelled, "message_cancelled", ExitCancelled, ""},
	{ErrExpired, "message_expired", ExitExpired, ""},
	{ErrUnknown, "message_unknown", ExitUnknown, "holdfast set --queue {queue} {store}"},

	// Import errors precede the errors they wrap. Package copycmd overrides most
	// of these commands.
	{migrate.ErrLocked, "v1_locked", ExitOperator, "{command} --help"},
	{migrate.ErrUnimportable, "unimportable", ExitUsage, "{command} --help"},
	{migrate.ErrOtherImport, "other_import", ExitRefused, FallbackCommand},
	{migrate.ErrClosedSource, "closed_source", ExitRefused, "holdfast status {queue} {store}"},
	{migrate.ErrEmptySource, "nothing", ExitNothing, "{command} --help"},
	{migrate.ErrSourceChanged, "v1_changed", ExitOperator, "{command} --help"},
	{migrate.ErrNoImport, "nothing", ExitNothing, FallbackCommand},
	{migrate.ErrNotClosed, "not_closed", ExitRefused, FallbackCommand},

	{transfer.ErrBackup, "bad_backup", ExitRefused, ""}, // only another backup helps
	{transfer.ErrSourceChanged, "source_changed", ExitRefused, ""},
	{transfer.ErrInUse, "source_in_use", ExitRefused, ""},
	{transfer.ErrMismatch, "copy_mismatch", ExitOperator, ""},
	{transfer.ErrUnconfirmed, "stale_lock", ExitOperator, "holdfast recover {store}"},
	{core.ErrMarker, "refused", ExitRefused, ""},

	{queue.ErrIncomplete, "incomplete", ExitIO, "holdfast health {store}"},
	{queue.ErrUncertain, "uncertain", ExitOperator, "holdfast recover {store}"},
	{queue.ErrUnresolved, "unresolved", ExitOperator, FallbackCommand},
	{holdfast.ErrStaleLock, "stale_lock", ExitOperator, "holdfast recover {store}"},
	{queue.ErrNoStore, "no_store", ExitOperator, "holdfast init {store}"}, // refined by Session.Report
	{holdfast.ErrInterruptedInit, "interrupted_init", ExitOperator, "holdfast init --resume {store}"},
	{holdfast.ErrLockMissing, "lock_missing", ExitOperator, ""}, // see AdviceFor
	{holdfast.ErrDirMissing, "directory_missing", ExitOperator, "holdfast recover {store}"},
	{queue.ErrUnsafe, "unsafe", ExitOperator, "ls -la {dir}"},
	{queue.ErrVersion, "version", ExitOperator, "holdfast version"},
	{queue.ErrCorrupt, "corrupt", ExitOperator, ""}, // see AdviceFor
	{core.ErrCopying, "needs_operator", ExitOperator, ""},
	{queue.ErrReplaced, "replaced", ExitOperator, FallbackCommand},

	{queue.ErrDenied, "denied", ExitOperator, ""},
	{queue.ErrUnavailable, "unavailable", ExitIO, ""},
	{holdfast.ErrBusy, "busy", ExitIO, FallbackCommand},
	{queue.ErrExists, "exists", ExitRefused, FallbackCommand},
	{queue.ErrNotEmpty, "not_empty", ExitRefused, "holdfast init --dir {dir}/holdfast"},
	{holdfast.ErrFilesystem, "unsupported_filesystem", ExitRefused, "df {dir}"},
	{holdfast.ErrDeferred, "deferred", ExitRefused, "holdfast collect {store}"},
	{queue.ErrReadOnly, "read_only", ExitRefused, FallbackCommand},
	{queue.ErrImporting, "importing", ExitRefused, "holdfast status {queue} {store}"},
	{core.ErrNotImporting, "refused", ExitRefused, "holdfast status {queue} {store}"},

	{queue.ErrInvalidPayload, "invalid_payload", ExitUsage, "{command} --help"},
	{queue.ErrInvalidReceipt, "invalid_receipt", ExitUsage, "holdfast ls {queue} {store}"},
	{queue.ErrTooLarge, "too_large", ExitUsage, "{command} --help"},
	{queue.ErrInvalid, "invalid", ExitUsage, "{command} --help"},
	{queue.ErrFlowFailed, "flow_failed", ExitRefused, "holdfast children {queue} {id} {store}"},
	{queue.ErrDuplicate, "duplicate", ExitRefused, "holdfast show {queue} {id} {store}"},
	{queue.ErrQueueFull, "queue_full", ExitQueueFull, "holdfast status {queue} {store}"},
	{queue.ErrFull, "full", ExitRefused, "holdfast health {store}"},

	{queue.ErrNotFound, "not_found", ExitNothing, "holdfast ls {queue} {store}"},
	{queue.ErrLeased, "leased", ExitRefused, "holdfast show {queue} {id} {store}"},
	{queue.ErrWaiting, "waiting", ExitRefused, "holdfast children {queue} {id} {store}"},
	{queue.ErrDamaged, "damaged", ExitRefused, "holdfast show {queue} {id} {store}"},

	{queue.ErrStale, "stale", ExitRefused, "holdfast show {queue} {id} {store}"},
	{queue.ErrGone, "gone", ExitRefused, "holdfast status {queue} {store}"},

	{queue.ErrFailedExists, "failed_exists", ExitRefused, "holdfast ls --failed-name {name} --namespace {namespace} {store}"},
	{queue.ErrNotFailed, "not_failed", ExitNothing, "holdfast ls --state failed --namespace {namespace} {store}"},
	{queue.ErrChildLost, "child_lost", ExitRefused, "holdfast reprocess {queue} {id} --without-children --generation {generation} {store}"},
	{queue.ErrDoubtful, "doubtful", ExitRefused, "holdfast reprocess {queue} {id} --generation {generation} {store}"},
	{queue.ErrInFlight, "in_flight", ExitRefused, "holdfast show {queue} {id} {store}"},

	// Errors from v1. The codes follow the npm package where it has one.
	{v1.ErrSourceBusy, "v1_busy", ExitRefused, FallbackCommand},
	{v1.ErrNoDirectory, "v1_no_directory", ExitOperator, FallbackCommand},
	{v1.ErrHelperUnavailable, "v1_helper_unavailable", ExitRefused, FallbackCommand},
	{v1.ErrLockStale, "v1_lock_stale", ExitOperator, FallbackCommand},
	{v1.ErrLockTimeout, "v1_lock_timeout", ExitOperator, FallbackCommand},
	{v1.ErrPathMismatch, "v1_path_mismatch", ExitOperator, FallbackCommand},
	{v1.ErrNotFile, "v1_not_file", ExitOperator, FallbackCommand},
	{v1.ErrChanged, "v1_changed", ExitOperator, FallbackCommand},
	{v1.ErrUncertain, "v1_uncertain", ExitIO, FallbackCommand},
	{v1.ErrImported, "refused", ExitRefused, FallbackCommand},
	{v1.ErrAlreadyExists, "v1_already_exists", ExitRefused, FallbackCommand},
	{v1.ErrInvalidPath, "v1_invalid_path", ExitUsage, "{command} --help"},
	{v1.ErrInvalidJSON, "invalid_payload", ExitUsage, "{command} --help"},
	{v1.ErrTooLarge, "v1_too_large", ExitUsage, "{command} --help"},
	{v1.ErrOptions, "invalid", ExitUsage, "{command} --help"},
	{v1.ErrNotFound, "nothing", ExitNothing, FallbackCommand},

	{queue.ErrNeedsOperator, "needs_operator", ExitOperator, FallbackCommand},
	{queue.ErrClosed, "closed", ExitIO, FallbackCommand},
	{errors.ErrUnsupported, "unsupported", ExitRefused, "{command} --help"},
	{context.Canceled, "cancelled", ExitIO, ""},
	{context.DeadlineExceeded, "timed_out", ExitNothing, FallbackCommand},
	{fs.ErrPermission, "io", ExitIO, "ls -ld {dir}"},
}

// IOKind is the kind of an error that wraps no known sentinel.
var IOKind = Kind{nil, "io", ExitIO, "holdfast verify {store}"}

// KindOf classifies err.
func KindOf(err error) Kind {
	for _, k := range Kinds {
		if errors.Is(err, k.Err) {
			return k
		}
	}
	return IOKind
}

// Salvage is the advice for a damaged store.
const Salvage = "stop all programs that use it, then move what is intact into a new store with holdfast salvage --from URL --to URL"

// AdviceFor returns advice to print instead of a command, or "".
func AdviceFor(k Kind, err error) string {
	if _, ok := errors.AsType[*filestore.RecoverySpaceError](err); ok {
		return "then try again" // the error already says to free space
	}
	switch k.Err {
	case queue.ErrCorrupt:
		return Salvage
	case holdfast.ErrLockMissing:
		return "stop every program that uses the store, then run holdfast recover --all-stopped"
	case queue.ErrUnavailable:
		if e, ok := errors.AsType[core.RemedyError](err); ok {
			return e.Remedy()
		}
		return "check the URL, and that the server and any required replicas are running"
	}
	return ""
}
