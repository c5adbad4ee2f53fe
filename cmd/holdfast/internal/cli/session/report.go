//go:build unix

package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/queue"
)

// ErrorLine is the JSON form of an error. Code is stable; Error may change.
type ErrorLine struct {
	Error     string `json:"error" doc:"what went wrong, in words"`
	Code      string `json:"code" doc:"a stable name for the error"`
	Exit      int    `json:"exit" doc:"the exit code for this error"`
	Queue     string `json:"queue,omitempty" doc:"the queue that the error is about"`
	ID        string `json:"id,omitempty" doc:"the message's ID"`
	Receipt   string `json:"receipt,omitempty" doc:"the receipt that was refused"`
	Name      string `json:"failed_name,omitempty" doc:"the name of the failed message"`
	Namespace string `json:"namespace,omitempty" doc:"its failed namespace"`
	Line      int    `json:"line,omitempty" doc:"the number of the input line"`
	Field     string `json:"field,omitempty" doc:"the invalid flag, setting or JSON field"`
	Accepted  *int64 `json:"accepted,omitempty" doc:"the number of messages enqueued before the error"`

	// Message counts, set when nothing is due.
	Ready      uint64 `json:"ready,omitempty" doc:"when nothing is due: the number of ready messages"`
	Processing uint64 `json:"processing,omitempty" doc:"likewise, of processing messages"`
	Blocked    uint64 `json:"blocked,omitempty" doc:"likewise, of blocked messages"`
	Scheduled  uint64 `json:"scheduled,omitempty" doc:"likewise, of scheduled messages"`
	Overdue    uint64 `json:"overdue,omitempty" doc:"likewise, of expired leases"`

	Receipts []string `json:"receipts,omitempty" doc:"the receipts of claims that could not be printed"`
	Run      string   `json:"run" doc:"a suggested command, if any"`
}

// A stoppedLine is the ErrorLine of an interrupt. It omits an empty Run.
type stoppedLine struct {
	ErrorLine
	Run string `json:"run,omitempty"`
}

// Report flushes stdout, prints err to stderr and updates the exit code.
func (sess *Session) Report(err error) {
	k := clierr.KindOf(err)
	f := clierr.DetailsOf(err)
	sess.ExitCode = clierr.Worse(sess.ExitCode, k.Exit)
	sess.Flush() // cli.Run reports write errors
	text, run := sess.explain(err, k, f)
	for _, field := range []*string{&run, &f.Queue, &f.ID, &f.Receipt, &f.FailedName, &f.Namespace, &f.Path} {
		*field = sess.Redact(*field)
	}
	if sess.JSON {
		l := ErrorLine{
			Error: text, Code: k.Code, Exit: k.Exit, Queue: f.Queue, ID: f.ID, Receipt: f.Receipt, Name: f.FailedName, Namespace: f.Namespace,
			Line: f.Line, Accepted: f.Accepted, Ready: f.Ready, Processing: f.Processing, Blocked: f.Blocked, Scheduled: f.Scheduled,
			Overdue: f.Overdue, Receipts: f.Receipts, Run: run,
		}
		if bad, ok := errors.AsType[*queue.FieldError](err); ok {
			l.Field = sess.Redact(bad.Field)
		}
		if k.Err == context.Canceled {
			sess.ErrJSON(stoppedLine{l, run})
		} else {
			sess.ErrJSON(l)
		}
		return
	}
	where := ""
	// An error from opening a database starts with its location.
	scheme := strings.Replace(strings.Split(sess.Location(), ":")[0], "valkey", "redis", 1)
	named := !sess.IsFile() && strings.HasPrefix(text, cmp.Or(sess.URL.Path(), scheme+"://"))
	if place := cmp.Or(f.Path, sess.Location()); !named && k.Exit != clierr.ExitUsage && place != "" && !f.External && !strings.Contains(text, place) {
		where = place + ": "
	}
	if f.Line != 0 {
		where += fmt.Sprintf("line %d: ", f.Line)
	}
	switch {
	case run == "":
	case strings.HasSuffix(text, "?"):
		run = " Run: " + run
	default:
		run = "; run: " + run
	}
	output := fmt.Sprintf("holdfast: %s%s%s\n", display.Printable(where), display.Printable(text), run)
	for _, receipt := range f.Receipts {
		output += receipt + "\n"
	}
	io.WriteString(sess.Stderr, output)
}

// NoteLine is the JSON form of a note.
type NoteLine struct {
	Note string `json:"note" doc:"the note, in words"`
	Code string `json:"code" doc:"a stable name for the note"`
}

// Note prints an informational message to stderr.
func (sess *Session) Note(code, format string, args ...any) {
	sess.Flush()
	text := fmt.Sprintf(format, args...)
	if sess.JSON {
		sess.ErrJSON(NoteLine{text, code})
		return
	}
	fmt.Fprintf(sess.Stderr, "holdfast: %s\n", display.Printable(text))
}

// Tip is like Note, but only for a person at a terminal.
func (sess *Session) Tip(format string, args ...any) {
	if !sess.JSON && sess.IsTerminal(sess.Stderr) {
		sess.Note("", format, args...)
	}
}

// Logger returns a logger that writes to stderr, as JSON if the output is JSON.
func (sess *Session) Logger() *slog.Logger {
	if sess.JSON {
		return slog.New(slog.NewJSONHandler(sess.Stderr, nil))
	}
	return slog.New(slog.NewTextHandler(sess.Stderr, nil))
}

// ErrJSON writes v as one line to stderr.
func (sess *Session) ErrJSON(v any) {
	sess.Stderr.Write(append(display.JSON(v), '\n'))
}
