//go:build unix

package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"syscall"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/enqueue"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/work"
	"example.com/holdfast/termux"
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
	sess := session.New(stdin, stdout, stderr)
	sess.SetupError = termux.Setup()
	ctx, stop := untilSignal()
	defer stop()
	return Run(ctx, sess, args)
}

// Run executes a command line in sess and returns the exit code. Unlike Main,
// it installs no signal handlers.
func Run(ctx context.Context, sess *session.Session, args []string) int {
	sess.Args = args
	root := newRoot(sess)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil {
		if sess.Flags == nil { // cobra's own errors come before any command runs
			before := args
			if i := slices.Index(args, "--"); i >= 0 {
				before = args[:i]
			}
			sess.JSON = sess.JSON || slices.Contains(before, "--json")
			if !errors.Is(err, clierr.ErrUsage) {
				err = usageFromCobra(sess, root, err)
			}
		}
		sess.Command = cmd.CommandPath()
		sess.Report(nameFlag(cmd, err))
		if enqueue.AddsFollowUps(cmd, args) {
			work.ReportRefusal(ctx, sess, err)
		}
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
		Use:           "holdfast",
		Short:         "A durable JSON queue on plain files, SQLite, or Redis and Valkey",
		Example:       quickStart,
		Version:       versionOf(debug.ReadBuildInfo()).String(),
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			sess.Command = cmd.CommandPath()
			sess.Flags = cmd.Flags()
			if sess.SetupError != nil {
				sess.Note("termux", "%v", sess.SetupError)
			}
			return selectStore(sess, cmd)
		},
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
	}
	root.SetIn(sess.In)
	root.SetOut(sess.HelpWriter())
	root.SetErr(sess.Stderr)
	flags := root.PersistentFlags()
	flags.StringVar(&sess.StoreFlag, "store", "", "store `URL`: a directory, sqlite:PATH or redis://HOST (default: $HOLDFAST_STORE)")
	flags.StringVar(&sess.DirFlag, "dir", "", "like --store, but always a `DIRECTORY`")
	flags.BoolVar(&sess.JSON, "json", false, "print results and errors as JSON lines")
	flags.BoolVar(&sess.AllowUnsafeRoot, "allow-unsafe-root", false, "accept a store directory that other users own or can write to")
	root.Flags().Bool("version", false, "print the version")
	addCommands(sess, root)
	addHelp(root)
	usageOnBadArgs(root)
	markFileOnly(root)
	completeNames(sess, root)
	return root
}
