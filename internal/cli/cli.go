//go:build unix

package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/admin"
	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/consume"
	"example.com/holdfast/internal/cli/copycmd"
	"example.com/holdfast/internal/cli/deadletter"
	"example.com/holdfast/internal/cli/demo"
	"example.com/holdfast/internal/cli/doctorcmd"
	"example.com/holdfast/internal/cli/enqueue"
	"example.com/holdfast/internal/cli/importv1"
	"example.com/holdfast/internal/cli/inspect"
	"example.com/holdfast/internal/cli/outcome"
	"example.com/holdfast/internal/cli/queues"
	"example.com/holdfast/internal/cli/serve"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/cli/status"
	"example.com/holdfast/internal/cli/top"
	"example.com/holdfast/internal/cli/work"
)

// Main runs one command and returns its exit code. SIGINT, SIGTERM and SIGHUP end it
// after the commit in flight; a second one ends it at once.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	if slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd) {
		// Cobra writes completion errors straight to os.Stderr, and they quote
		// the command line with its passwords. Shells discard them anyway.
		defer func(old *os.File) { os.Stderr = old }(os.Stderr)
		os.Stderr = nil
	}
	ctx, stop := untilSignal()
	defer stop()
	return Run(ctx, session.New(stdin, stdout, stderr), args)
}

// Run executes a command line in sess and returns the exit code. Unlike Main,
// it installs no signal handlers.
func Run(ctx context.Context, sess *session.Session, args []string) int {
	sess.Args = args
	root := newRoot(sess)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil {
		if !sess.Started { // cobra's own errors come before any command runs
			before := args
			if i := slices.Index(args, "--"); i >= 0 {
				before = args[:i]
			}
			sess.JSON = sess.JSON || slices.Contains(before, "--json")
			if !errors.Is(err, clierr.ErrUsage) {
				err = usageFromCobra(root, err)
			}
		}
		sess.Command = cmd.CommandPath()
		sess.Report(nameFlag(cmd, err))
	}
	switch err := sess.Flush(); {
	case errors.Is(err, syscall.EPIPE) && sess.Unreported.Count == 0:
		sess.ExitCode = clierr.Worse(sess.ExitCode, clierr.ExitIO) // the reader left, but missed no changes
	case err != nil:
		sess.Report(sess.Unreported.WriteError(err))
	}
	return sess.ExitCode
}

func newRoot(sess *session.Session) *cobra.Command {
	root := &cobra.Command{
		Use:   "holdfast",
		Short: "A durable JSON queue on plain files, SQLite, or Redis and Valkey",
		Long: `A durable JSON queue on plain files, SQLite, or Redis and Valkey.

The store is the one of --store or --dir, else of HOLDFAST_STORE, else of HOLDFAST_DIR,
else the current directory. A store URL is one of these; write rediss for TLS:

  PATH
  sqlite:PATH
  redis://[USER:PASSWORD@]HOST[:PORT][/DB][?store=NAME]
  redis+sentinel://HOST:PORT,HOST:PORT?primary=NAME&replicas=N
  redis+cluster://HOST:PORT,HOST:PORT?replicas=N

Put a URL with a password in HOLDFAST_STORE: other users can see a command line.

Exit codes: 0 done; 1 nothing there; 2 usage, bad ID or payload; 3 the store
needs the operator; 4 I/O or an unreachable server; 5 refused. For the outcome
of a message: 6 failed; 7 cancelled; 8 unknown. A call with several operands does
all it can and exits with the worst, in this order: 3, 4, 2, 5, 7, 1, 0.

Commands that look take any part of an ID or failed name that begins or ends only
one, and say which it is. Load, reprocess and failed purge take the whole name, or at
least 8 characters of a generated ID. A receipt may be shortened to its end: at least 8
characters of the generation's token and the whole attempt, as in u4uxfcv2.0:1.`,
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			sess.Command, sess.Started = cmd.CommandPath(), true
			return selectStore(sess, cmd)
		},
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	root.SetIn(sess.In)
	root.SetOut(sess.HelpWriter())
	root.SetErr(sess.Stderr)
	flags := root.PersistentFlags()
	flags.StringVar(&sess.StoreFlag, "store", "", "the store's `URL`: a directory, sqlite:PATH or redis://HOST (default: HOLDFAST_STORE, HOLDFAST_DIR or the current directory)")
	flags.StringVar(&sess.DirFlag, "dir", "", "the directory of a file store, in place of --store")
	flags.BoolVar(&sess.JSON, "json", false, "write one JSON line per result, and errors as JSON lines to stderr")
	flags.BoolVar(&sess.AllowUnsafeRoot, "allow-unsafe-root", false, "accept a directory that others own or can write to; files that another user makes in it may lock the owner out")
	root.AddCommand(
		admin.BackupCommand(sess),
		admin.CollectCommand(sess),
		admin.InitCommand(sess),
		admin.RecoverCommand(sess),
		admin.RestoreCommand(sess),
		admin.SetCommand(sess),
		admin.VerifyCommand(sess),
		consume.AckCommand(sess),
		consume.ClaimCommand(sess),
		consume.ExtendCommand(sess),
		consume.FailCommand(sess),
		consume.LoadCommand(sess),
		consume.ReapCommand(sess),
		consume.ReleaseCommand(sess),
		consume.RetryCommand(sess),
		copycmd.Command(sess),
		deadletter.FailedCommand(sess),
		deadletter.ReprocessCommand(sess),
		demo.Command(sess),
		demo.WorkerCommand(sess),
		doctorcmd.Command(sess),
		doctorcmd.WorkerCommand(sess),
		enqueue.Command(sess),
		enqueue.PeriodicCommand(sess),
		importv1.Command(sess),
		inspect.LsCommand(sess),
		inspect.PeekCommand(sess),
		inspect.ShowCommand(sess),
		outcome.CancelCommand(sess),
		outcome.ChildrenCommand(sess),
		outcome.Command(sess),
		outcome.RunNowCommand(sess),
		queues.ClearCommand(sess),
		queues.CursorCommand(sess),
		queues.DeleteQueueCommand(sess),
		queues.PauseCommand(sess),
		queues.ResumeCommand(sess),
		serve.Command(sess),
		status.Command(sess),
		status.WaitCommand(sess),
		top.Command(sess),
		work.Command(sess),
		completionCommand(sess),
		treeCommand(sess),
		versionCommand(sess),
	)
	usageOnBadArgs(root)
	markFileOnly(root)
	completeNames(sess, root)
	return root
}
