//go:build unix

package top

import (
	"context"
	"errors"
	"os"
	"regexp"
	"sync"
	"time"

	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/colorprofile"
	"github.com/charmbracelet/x/term"
	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
)

// Command returns the top command.
func Command(sess *session.Session) *cobra.Command {
	var interval time.Duration
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Watch and manage queues in the terminal",
		Long: `Show a live view of the queues and of their processing and failed messages. You
can pause a queue, requeue a processing message, and reprocess or purge a failed
one. Every change asks for confirmation. Press ? for the keys and q to quit.

While another process holds the store's lock, top shows the last commit. The
SEEN column is the time since top first saw a message in processing. In scripts,
use "holdfast status --watch" instead.`,
		Example: `  holdfast top
  holdfast top --store sqlite:queue.db --interval 5s`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case interval < status.MinInterval:
				return clierr.Usagef("--interval is %s, must be at least %s", interval, status.MinInterval)
			case sess.JSON:
				return clierr.With(clierr.Usagef("top does not support --json"), clierr.Details{Run: sess.Suggest("holdfast status --watch --json {store}")})
			case !sess.IsTerminal(sess.Stdout) || !sess.IsTerminal(sess.In) || sess.Env("TERM") == "dumb":
				return clierr.With(clierr.Usagef("top requires an interactive terminal"), clierr.Details{Run: sess.Suggest("holdfast status --watch {store}")})
			}
			if _, err := status.TakeSnapshot(cmd.Context(), sess, nil, true); err != nil {
				return err // fail before switching to the alternate screen
			}
			return run(cmd.Context(), sess, interval)
		},
	}
	cmd.Flags().DurationVar(&interval, "interval", status.DefaultInterval, "time between refreshes")
	return cmd
}

// run shows the view until a key or signal ends it. It restores the terminal
// before waiting for a running action.
func run(ctx context.Context, sess *session.Session, interval time.Duration) error {
	ctx, cancel := context.WithCancel(ctx)
	store := &liveStore{sess: sess}
	defer store.end()
	defer cancel()
	m := newModel(ctx, store, sess.Location(), sess.Style(), func() tea.Msg {
		select {
		case <-sess.After(interval):
		case <-ctx.Done():
		}
		return tickMsg{}
	})
	m.recoverCommand = sess.Suggest("holdfast recover {store}")
	out, ok := sess.Stdout.(term.File)
	if !ok {
		return clierr.Usagef("top requires an interactive terminal")
	}
	// Signals arrive through ctx. The color profile is fixed to avoid probing the
	// terminal.
	_, err := tea.NewProgram(m, tea.WithContext(ctx), tea.WithoutSignalHandler(), tea.WithInput(sess.In),
		tea.WithOutput(queryFilter{out}), tea.WithColorProfile(colorprofile.ANSI), tea.WithEnvironment(os.Environ())).Run()
	if errors.Is(err, tea.ErrProgramKilled) && ctx.Err() != nil {
		return nil // an interrupt is a normal exit
	}
	return err
}

// queryFilter strips capability queries from terminal output. Termux up to
// 0.118 prints them as text, and other terminals may reply after top has
// exited.
type queryFilter struct{ term.File }

// terminalQueries matches modifyOtherKeys, kitty keyboard and mode request
// sequences.
var terminalQueries = regexp.MustCompile(`\x1b\[(?:[<>=?][0-9;]*u|>4(?:;[0-9]*)?m|\?[0-9;]*\$p)`)

func (p queryFilter) Write(b []byte) (int, error) {
	if _, err := p.File.Write(terminalQueries.ReplaceAll(b, nil)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// A liveStore is the real backend. It reopens the store for every call.
type liveStore struct {
	sess   *session.Session
	acting sync.RWMutex // read-locked by each running action
	ended  bool
}

// end waits for running actions and rejects new ones.
func (l *liveStore) end() {
	l.acting.Lock()
	defer l.acting.Unlock()
	l.ended = true
}

func (l *liveStore) refresh(ctx context.Context) (*status.Snapshot, error) {
	return status.TakeSnapshot(ctx, l.sess, nil, true)
}
