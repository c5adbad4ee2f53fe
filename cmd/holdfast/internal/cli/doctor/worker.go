//go:build unix

package doctor

import (
	"context"
	"os"
	"os/signal"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/doctor/steps"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

// A doctorWorker continues the step sequence after the previous worker was
// killed. It prints a line before and after each step:
//
//	trying N
//	acknowledged N
type doctorWorker struct{ seed, from, steps uint64 }

// WorkerCommand returns the doctor-worker command.
func WorkerCommand(sess *session.Session) *cobra.Command {
	var w doctorWorker
	cmd := &cobra.Command{
		Use:    "doctor-worker",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			signal.Ignore(os.Interrupt) // the parent handles Ctrl-C
			return sess.WithStore(cmd.Context(), func(s session.Store) error { return w.run(cmd.Context(), sess, s) })
		},
	}
	flags := cmd.Flags()
	flags.Uint64Var(&w.seed, "seed", 0, "")
	flags.Uint64Var(&w.from, "from", 0, "")
	flags.Uint64Var(&w.steps, "steps", 0, "")
	return cmd
}

func (w doctorWorker) run(ctx context.Context, sess *session.Session, s session.Store) error {
	state := steps.New(w.seed)
	for state.Steps < w.from {
		state.Skip()
	}
	for state.Steps < w.from+w.steps {
		if err := printStep(sess, "trying", state.Steps+1); err != nil {
			return nil // cli.Run reports the write error
		}
		if err := state.Do(ctx, s); err != nil {
			return err
		}
		if err := printStep(sess, "acknowledged", state.Steps); err != nil {
			return nil
		}
	}
	return nil
}

// printStep writes and flushes one progress line.
func printStep(sess *session.Session, word string, n uint64) error {
	sess.Printf("%s %d\n", word, n)
	return sess.Out.Flush()
}
