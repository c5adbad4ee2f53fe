//go:build unix

package work

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/supervise"
	"example.com/holdfast/cmd/holdfast/internal/usersocket"
	"example.com/holdfast/internal/rules"
)

const sameUserRule = "a job that changes user cannot run steps"

// StepCommand returns the step command.
func StepCommand(sess *session.Session) *cobra.Command {
	var unsaved bool
	cmd := &cobra.Command{
		Use:   "step NAME [flags] -- COMMAND [ARG...]",
		Short: "Run part of a job, unless an earlier attempt finished it",
		Long: `In a job under "holdfast work", run COMMAND and, if it exits with 0, save its
stdout in the message's checkpoint. In later attempts, print that output instead
of running COMMAND. Steps may run in parallel.

A job may use each NAME once; in a loop, add the index. All its steps share
64 KiB. The message fails if a name is repeated or the output does not fit.

This command must run as the worker's user, so a job that changes user cannot
run steps. Change user inside a step instead.

Exits with 0 once the step is saved, with the status of COMMAND if that fails,
with 2 if it cannot start, and with 4 if the step was refused or not saved. Use
"set -e", so that the job ends when a step fails.`,
		Example: `  url=$(holdfast step upload -- ./upload.sh "$file")
  holdfast step "chunk-$i" --no-save-output -- ./send-chunk.sh "$i"`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.ArgsLenAtDash() != 1 || len(args) < 2 {
				return clierr.Usagef("usage: %s", cmd.UseLine())
			}
			if args[0] == "" {
				return clierr.Usagef("the name of a step must not be empty")
			}
			if err := rules.CheckText("the name of a step", args[0]); err != nil {
				return err
			}
			return step(cmd.Context(), sess, args[0], args[1:], !unsaved)
		},
	}
	cmd.Flags().BoolVar(&unsaved, "no-save-output", false, "pass stdout through without saving it; later attempts print nothing")
	return cmd
}

func step(ctx context.Context, sess *session.Session, name string, argv []string, saveOutput bool) error {
	token, address, found := strings.Cut(sess.Env(stepsVariable), ":")
	if !found {
		return clierr.Usagef(`a step must be part of a job under "holdfast work": $%s is not set; %s`, stepsVariable, sameUserRule)
	}
	conn, err := usersocket.Dial(ctx, address)
	switch {
	case errors.Is(err, usersocket.ErrOtherUser):
		return clierr.With(fmt.Errorf("step %q was not run: %w; %s", name, err, sameUserRule),
			clierr.Details{External: true, Advice: "change user inside the step: holdfast step NAME -- sudo -u USER COMMAND"})
	case err != nil:
		return stepError(fmt.Errorf("step %q was not run: cannot reach the worker: %w", name, err))
	}
	defer conn.Close()
	in := json.NewDecoder(conn)
	ask := func(request any) (reply stepReply, err error) {
		err = json.NewEncoder(conn).Encode(request)
		if err == nil {
			err = in.Decode(&reply)
		}
		switch {
		case err != nil:
			return reply, stepError(fmt.Errorf("step %q: the worker has stopped this attempt or exited: %v", name, err))
		case reply.Error != "":
			return reply, stepError(errors.New(reply.Error))
		}
		return reply, nil
	}

	reply, err := ask(stepRequest{token, name})
	if err != nil {
		return err
	}
	if !reply.Run {
		sess.Out.Write(reply.Output) // cli.Run reports write errors
		return nil
	}
	status, output, err := runStep(ctx, sess, argv, saveOutput)
	succeeded := err == nil && status == 0 && ctx.Err() == nil

	// Wait for the reply also after a failure: the name is free again only then.
	_, saveErr := ask(stepReport{succeeded, output})
	switch {
	case err != nil:
		return err
	case status.Signaled():
		sess.ExitCode = 128 + int(status.Signal())
	case status != 0:
		sess.ExitCode = status.ExitStatus()
	case !succeeded:
		return &clierr.StoppedError{Text: fmt.Sprintf("step %q was interrupted and not saved", name)}
	default:
		return saveErr
	}
	return nil
}

func stepError(err error) error { return clierr.With(err, clierr.Details{External: true}) }

// runStep runs a command, passes its stdout through and returns the start of it.
func runStep(ctx context.Context, sess *session.Session, argv []string, saveOutput bool) (syscall.WaitStatus, []byte, error) {
	path, err := supervise.LookPath(argv[0], sess.Env("PATH"))
	if err != nil {
		return 0, nil, clierr.Usagef("%v", err)
	}
	tee := &outputTee{to: sess.Stdout}
	var to io.Writer = tee
	if !saveOutput {
		to = sess.Stdout
	}
	stdout, flush, err := asFile(to)
	if err != nil {
		return 0, nil, stepError(err)
	}
	status, err := supervise.Run(ctx, path, argv, stdout)
	flush()
	if err != nil {
		return 0, nil, clierr.Usagef("%v", err)
	}
	if tee.err != nil && !errors.Is(tee.err, syscall.EPIPE) {
		return 0, nil, stepError(fmt.Errorf("the command's output was lost: %w", tee.err))
	}
	return status, tee.kept, nil
}

// An outputTee keeps the start of what it passes on. It continues after a write
// error, so that a reader such as head does not cut the saved output short.
type outputTee struct {
	to   io.Writer
	err  error
	kept []byte
}

func (t *outputTee) Write(p []byte) (int, error) {
	t.kept = append(t.kept, p[:min(len(p), maxStepOutput-len(t.kept))]...)
	if t.err == nil {
		_, t.err = t.to.Write(p)
	}
	if t.err != nil && len(t.kept) == maxStepOutput {
		return 0, t.err // nothing more is read or kept
	}
	return len(p), nil
}
