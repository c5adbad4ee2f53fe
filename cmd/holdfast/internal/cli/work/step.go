//go:build unix

package work

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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

In a loop, name each step after its item, such as a path, and not after its
position: the list may differ in the next attempt. Any NAME is valid. A job may
use it once, but may call a failed step again, which skips the steps that have
finished inside it. The message fails if any other name is repeated, or if its
steps outgrow 64 KiB, which is a few hundred steps.

A failed step also runs again in the next attempt, even if the job has dealt
with the failure. For an expected failure, let COMMAND print it and exit with 0.

This command must run as the worker's user, so a job that changes user cannot
run steps. Change user inside a step instead.

Exits with 0 once the step is saved, with the status of COMMAND if that fails,
with 2 if it cannot start, and with 4 if the step was refused or not saved. Use
"set -e", so that the job ends when a step fails.`,
		Example: `  url=$(holdfast step upload -- ./upload.sh "$file")
  holdfast step "send $file" --no-save-output -- ./send.sh "$file"`,
		Args:               cobra.ArbitraryArgs,
		DisableFlagParsing: true, // NAME may begin with a dash
		RunE: func(cmd *cobra.Command, args []string) error {
			name, flags, argv := splitStepArgs(cmd.Flags(), args)
			if err := cmd.Flags().Parse(flags); err != nil {
				return clierr.Usagef("%v", err)
			}
			if help, _ := cmd.Flags().GetBool("help"); help {
				return cmd.Help()
			}
			if cmd.Flags().NArg() > 0 || len(argv) == 0 {
				return clierr.Usagef("usage: %s", cmd.UseLine())
			}
			// JSON could not carry a name that is not valid UTF-8 to the worker.
			return step(cmd.Context(), sess, rules.StepName(name), argv, !unsaved)
		},
	}
	cmd.Flags().BoolVar(&unsaved, "no-save-output", false, "pass stdout through without saving it; later attempts print nothing")
	return cmd
}

// splitStepArgs splits the arguments of the step command. The name is the first
// word before "--" that is not a known flag, or else the first word, so that a
// step may be named after any file. Without a command, all arguments are flags.
func splitStepArgs(known *pflag.FlagSet, args []string) (name string, flags, argv []string) {
	if len(args) == 0 {
		return "", nil, nil
	}
	dash := 1 + slices.Index(args[1:], "--")
	if dash == 0 {
		return "", args, nil
	}
	at := 0
	for at < dash && strings.HasPrefix(args[at], "--") {
		flagName, _, hasValue := strings.Cut(args[at][2:], "=")
		flag := known.Lookup(flagName)
		if flag == nil {
			break
		}
		at++
		if !hasValue && flag.NoOptDefVal == "" {
			at++ // the next word is its value
		}
	}
	if at >= dash {
		at = 0
	}
	return args[at], slices.Concat(args[:at], args[at+1:dash]), args[dash+1:]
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

	reply, err := ask(stepRequest{Token: token, Name: name, Parent: sess.Env(parentStepVariable)})
	if err != nil {
		return err
	}
	if !reply.Run {
		sess.Out.Write(reply.Output) // cli.Run reports write errors
		return nil
	}
	status, output, err := runStep(ctx, sess, reply.Call, argv, saveOutput)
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
// Steps that the command runs name call as their parent.
func runStep(ctx context.Context, sess *session.Session, call string, argv []string, saveOutput bool) (syscall.WaitStatus, []byte, error) {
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
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, parentStepVariable+"=") })
	env = append(env, parentStepVariable+"="+call)
	status, err := supervise.Run(ctx, path, argv, env, stdout)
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
