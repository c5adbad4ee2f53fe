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

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/cli/status"
)

// Command returns the top command.
func Command(sess *session.Session) *cobra.Command {
	var interval time.Duration
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Watch the queues, claims and failed messages on a terminal, and act on them",
		Long: `Watch the queues, the claims and the failed messages on a terminal, and act on them:
pause and resume a queue, end a claim and return its message, reprocess or purge a
failed message. Every change is asked for in a line of its own and made only after y.
The keys stand in the last line; ? shows all of them.

It looks without waiting long for the store's lock. Where another process holds it, the
last committed state is shown, and who holds it. SEEN is how long this view has seen a
claim: the store does not keep when one began. Where stdout is no terminal, use status.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case interval < status.MinInterval:
				return clierr.Usagef("--interval %s: want at least %s", interval, status.MinInterval)
			case sess.JSON:
				return clierr.With(clierr.Usagef("top draws on a terminal and has no --json"), clierr.Details{Run: sess.Suggest("holdfast status --watch --json {store}")})
			case !sess.IsTerminal(sess.Stdout) || !sess.IsTerminal(sess.In) || sess.Env("TERM") == "dumb":
				return clierr.With(clierr.Usagef("top needs a terminal for what it shows and for its keys"), clierr.Details{Run: sess.Suggest("holdfast status --watch {store}")})
			}
			if _, err := status.TakeSnapshot(cmd.Context(), sess, nil, true); err != nil {
				return err // fail before switching to the alternate screen
			}
			return run(cmd.Context(), sess, interval)
		},
	}
	cmd.Flags().DurationVar(&interval, "interval", status.DefaultInterval, "how often it looks")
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
	out, ok := sess.Stdout.(term.File)
	if !ok {
		return clierr.Usagef("top needs a terminal for what it shows")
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
