//go:build unix

package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
)

// VerifyCommand returns the verify command.
func VerifyCommand(sess *session.Session) *cobra.Command {
	var v filestore.VerifyOptions
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check a store for damage",
		Long: `Check the store's index and every payload. Nothing is changed, and workers can
keep running. On SQLite and Redis, the check stops at the first fault.

Exits with 3 if there are faults or no store, and with 4 if an I/O error
prevented the check.`,
		Example: `  holdfast verify
  holdfast verify --json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !sess.IsFile() {
				return verifyDatabase(cmd.Context(), sess)
			}
			o := sess.ReadOptions()
			var finish func()
			v.Progress, finish = sess.Progress()
			r, err := sess.Engine.Verify(cmd.Context(), sess.Dir, o, v)
			finish()
			if err != nil {
				return err
			}
			printReport(cmd.Context(), sess, r)
			if !r.OK || len(r.Faults) > 0 {
				err := fmt.Errorf("%w (%d found)", clierr.ErrFaults, len(r.Faults))
				if !wasReadable(r) || slices.ContainsFunc(r.Faults, func(f filestore.Fault) bool { return f.Code == "index" }) {
					return clierr.With(err, clierr.Details{Advice: clierr.Salvage})
				}
				if slices.ContainsFunc(r.Faults, func(f filestore.Fault) bool { return f.Code == "payload" }) {
					return clierr.With(err, clierr.Details{Advice: payloadAdvice})
				}
				if slices.ContainsFunc(r.Faults, func(f filestore.Fault) bool { return f.Code == "directory" }) {
					return clierr.With(err, clierr.Details{Run: sess.Suggest("holdfast recover {store}")})
				}
				return err
			}
			return nil
		},
	}
	cmd.Flags().IntVarP(&v.Workers, "concurrency", "c", 0, "check `N` payloads at once, 1 to 64 (default: one per CPU, up to 8) (file engine)")
	return cmd
}

const payloadAdvice = "a damaged payload affects only its message: cancel or purge that, and send it again"

func printReport(ctx context.Context, sess *session.Session, r filestore.Report) {
	if sess.JSON {
		if r.Faults == nil {
			r.Faults = []filestore.Fault{}
		}
		if r.Orphaned == nil {
			r.Orphaned = []filestore.Orphan{}
		}
		sess.PrintJSON(r)
		return
	}
	if r.OK || r.Owner != nil { // the warning is meaningless for an unreadable store
		sess.WarnUnconfirmed(ctx, r.Confirmed, r.Owner)
	}
	for _, f := range r.Faults {
		sess.Printf("fault %s: %s", f.Code, f.File)
		if f.Queue != "" {
			sess.Printf(" (%s)", strings.TrimSpace(f.Queue+" "+f.ID))
		}
		sess.Printf(": %s\n", display.Printable(strings.TrimPrefix(f.Reason, f.File+": ")))
	}
	if !wasReadable(r) {
		sess.Printf("nothing was counted: the store cannot be read\n")
		return
	}
	if r.Orphans < 0 {
		sess.Printf("messages were not counted: the index is damaged\n")
		return
	}
	if r.OK {
		sess.Printf("ok: ")
	}
	sess.Printf("%s, %d failed, %d payload bytes, %s", display.Plural(r.Messages, "message"), r.Failed, r.PayloadBytes, display.Plural(r.Objects, "object"))
	if r.IndexObjects > 0 {
		sess.Printf(" (%d for the index)", r.IndexObjects)
	}
	sess.Printf("; revision %d\n", r.Revision)
	if r.Processing > 0 {
		sess.Printf("%s processing, %d overdue\n", display.Plural(r.Processing, "message"), r.Overdue)
	}
	if r.OldestFailed != nil {
		sess.Printf("oldest failure: %s\n", display.Time(*r.OldestFailed))
	}
	if r.OpenImports > 0 {
		sess.Printf("%s\n", display.Plural(r.OpenImports, "unfinished import"))
	}
	status.PrintOrphans(sess, r.Orphans, r.OrphanBytes, r.Temps)
	if len(r.Orphaned) > 0 {
		sess.Printf("oldest unused object: %s\n", display.Time(r.Orphaned[0].Modified))
	}
}

// wasReadable reports whether verify could read the store's state.
func wasReadable(r filestore.Report) bool { return r.OK || r.Store != "" }

// A verifier is a store that returns its first fault as an error.
type verifier interface{ Verify(context.Context) error }

// verifyDatabase checks a SQLite or Redis store. Its JSON output has the fields
// of filestore.Report that do not describe files.
func verifyDatabase(ctx context.Context, sess *session.Session) error {
	var r struct {
		OK         bool              `json:"ok"`
		Faults     []filestore.Fault `json:"faults"`
		Store      string            `json:"store"`
		Revision   uint64            `json:"revision"`
		Confirmed  bool              `json:"confirmed"`
		Messages   uint64            `json:"messages"`
		Processing uint64            `json:"processing"`
		Overdue    uint64            `json:"overdue"`
		Failed     uint64            `json:"failed"`
	}
	err := sess.WithReadOnly(ctx, func(s session.Store) error {
		r.Store = s.ID()
		if err := s.(verifier).Verify(ctx); err != nil {
			return err
		}
		st, err := s.Status(ctx, queue.StatusOptions{})
		r.Revision = st.Revision
		r.Confirmed = st.Confirmed
		for _, q := range st.Queues {
			r.Messages += q.Unacked()
			r.Processing += q.Processing
			r.Overdue += q.Overdue
			r.Failed += q.Failed
		}
		return err
	})
	switch {
	case err == nil:
		r.OK = true
		r.Faults = []filestore.Fault{}
	case errors.Is(err, queue.ErrDamaged):
		r.Faults = []filestore.Fault{{Code: "payload", Reason: err.Error()}}
	case errors.Is(err, queue.ErrCorrupt):
		r.Faults = []filestore.Fault{{Code: "state", Reason: err.Error()}}
	default:
		return err
	}
	switch {
	case sess.JSON:
		sess.PrintJSON(r)
	case r.OK:
		sess.Printf("ok: %s, %d failed; revision %d\n", display.Plural(int64(r.Messages), "message"), r.Failed, r.Revision)
	default:
		sess.Printf("fault %s: %s\n", r.Faults[0].Code, display.Printable(r.Faults[0].Reason))
	}
	if errors.Is(err, queue.ErrCorrupt) {
		return clierr.With(clierr.ErrFaults, clierr.Details{Advice: clierr.Salvage})
	}
	if !r.OK {
		return clierr.With(clierr.ErrFaults, clierr.Details{Advice: payloadAdvice})
	}
	return nil
}
