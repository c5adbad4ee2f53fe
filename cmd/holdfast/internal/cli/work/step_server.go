//go:build unix

package work

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/usersocket"
	"example.com/holdfast/internal/android"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/worker"
)

// "holdfast step" does not open the store. It asks the worker that runs its job to
// call worker.Step, so shell jobs follow the same rules as Go handlers, and
// concurrent steps cannot overwrite each other. The two exchange JSON values over
// a Unix socket, after each has checked that the other runs as the same user:
//
//	step:    stepRequest
//	worker:  stepReply; that is all, unless it says Run
//	step:    stepReport
//	worker:  stepReply
type (
	stepRequest struct {
		Token  string // identifies the attempt, in case its socket's name is used again
		Name   string
		Parent string // the Call of the step whose command runs this one, if any

		FollowUp bool // this is not a step: a followUpRequest comes next
	}
	stepReply struct {
		Run    bool
		Call   string // identifies this run of the command
		Output []byte // saved by an earlier attempt
		Error  string
	}
	stepReport struct {
		Succeeded bool
		Output    []byte
	}
)

// stepsVariable holds TOKEN:SOCKET in the environment of a job.
const stepsVariable = "HOLDFAST_STEPS"

// parentStepVariable holds a stepReply's Call in the environment of that step's
// command.
const parentStepVariable = "HOLDFAST_PARENT_STEP"

const (
	// maxStepOutput is enough to tell that output does not fit in a checkpoint.
	maxStepOutput = rules.MaxCheckpointBytes + 1

	// maxStepRead limits what the worker reads from one step.
	maxStepRead = 2 * maxStepOutput
)

// socketDirs lists the directories that may hold the sockets for steps, in order
// of preference. A scheduler may leave TMPDIR unset, Termux has no /tmp, and a
// container may be read-only except for /dev/shm.
func socketDirs(getenv func(string) string) []string {
	var dirs []string
	if dir := getenv("TMPDIR"); dir != "" {
		dirs = append(dirs, dir)
	}
	if prefix := android.Prefix(getenv); prefix != "" {
		dirs = append(dirs, filepath.Join(prefix, "tmp"))
	}
	return slices.Compact(append(dirs, "/tmp", "/dev/shm"))
}

// A stepServer answers the steps and follow-ups of one attempt. Each attempt has
// its own socket, so an idle worker has none, and cleaning the temporary directory
// cannot break later attempts.
type stepServer struct {
	ctx      context.Context // the handler's; it ends before the job is told to stop
	token    string
	listener *usersocket.Listener
	serving  sync.WaitGroup
	calls    sync.Map // a stepReply's Call → the context of that step

	followUps *followUps
}

// serveSteps admits steps until ctx ends. Its socket is under one of dirs.
func serveSteps(ctx context.Context, dirs []string, followUps *followUps) (*stepServer, error) {
	listener, err := usersocket.Listen(dirs)
	if err != nil {
		return nil, err
	}
	s := &stepServer{ctx: ctx, token: rand.Text(), listener: listener, followUps: followUps}
	s.serving.Go(s.accept)
	return s, nil
}

// variable returns the value of stepsVariable.
func (s *stepServer) variable() string { return s.token + ":" + s.listener.Address }

// close removes the socket and waits for saves in progress. The server's context
// must have ended.
func (s *stepServer) close() {
	s.listener.Close()
	s.serving.Wait()
}

func (s *stepServer) accept() {
	for {
		conn, err := s.listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // out of descriptors; the client waits in the backlog
			time.Sleep(firstStartPause)
		default:
			s.serving.Go(func() { s.serve(conn) })
		}
	}
}

// serve runs one step, or receives follow-ups. It ignores write errors: a client
// that has gone sends no report, and has no use for a reply.
func (s *stepServer) serve(conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(s.ctx, func() { conn.SetDeadline(time.Now().Add(time.Second)) })()
	limited := &io.LimitedReader{R: conn, N: maxStepRead}
	in := json.NewDecoder(limited)
	out := json.NewEncoder(conn)
	var request stepRequest
	if in.Decode(&request) != nil {
		return
	}
	if request.Token != s.token {
		out.Encode(stepReply{Error: "the attempt has ended"})
		return
	}
	if request.FollowUp {
		limited.N = maxFollowUpRead
		out.Encode(s.followUps.receive(s.ctx, in))
		return
	}

	parent := s.ctx
	if ctx, nested := s.calls.Load(request.Parent); nested {
		parent = ctx.(context.Context)
	}
	ran := false
	output, err := worker.Step(parent, request.Name, func(ctx context.Context) (stepOutput, error) {
		ran = true
		call := rand.Text()
		s.calls.Store(call, ctx)
		out.Encode(stepReply{Run: true, Call: call})
		var report stepReport
		err := in.Decode(&report)
		switch {
		case ctx.Err() != nil: // a command may exit with 0 on SIGTERM
			return nil, errors.New("the attempt was stopped")
		case err != nil || !report.Succeeded:
			return nil, errors.New("the command failed")
		}
		return report.Output, nil
	})
	switch {
	case err != nil:
		out.Encode(stepReply{Error: err.Error()})
	case ran:
		out.Encode(stepReply{})
	default:
		out.Encode(stepReply{Output: output})
	}
}

// stepOutput is the stdout of a step. It is saved as a string if it is text, and
// as {"base64":"..."} otherwise.
type stepOutput []byte

type binaryOutput struct {
	Base64 []byte `json:"base64"`
}

func (o stepOutput) MarshalJSON() ([]byte, error) {
	if utf8.Valid(o) {
		return display.JSON(string(o)), nil
	}
	return json.Marshal(binaryOutput{o})
}

func (o *stepOutput) UnmarshalJSON(data []byte) error {
	var text string
	if json.Unmarshal(data, &text) == nil {
		*o = stepOutput(text)
		return nil
	}
	var binary binaryOutput
	if json.Unmarshal(data, &binary) != nil || binary.Base64 == nil {
		return errors.New("not the output of a command")
	}
	*o = binary.Base64
	return nil
}
