//go:build unix

package work

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"
	"unicode/utf8"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/worker"
)

// "holdfast step" does not open the store. It asks the worker that runs its job to
// call worker.Step, so shell jobs follow the same rules as Go handlers, and
// concurrent steps cannot overwrite each other. The two exchange JSON values over
// a Unix socket:
//
//	step:    stepRequest
//	worker:  stepReply; that is all, unless it says Run
//	step:    stepReport
//	worker:  stepReply
type (
	stepRequest struct {
		Token string // identifies the attempt, and keeps other users out
		Name  string
	}
	stepReply struct {
		Run    bool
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

const (
	// maxStepOutput is enough to tell that output does not fit in a checkpoint.
	maxStepOutput = rules.MaxCheckpointBytes + 1

	// These limit what a client can cost before it has shown a token.
	maxStepRead    = 2 * maxStepOutput
	requestTimeout = time.Minute
)

// A stepServer answers the steps of all the worker's jobs.
type stepServer struct {
	listener net.Listener // nil if listening failed

	mu       sync.Mutex
	attempts map[string]*stepAttempt // by token
}

// A stepAttempt is a job that may run steps.
type stepAttempt struct {
	ctx     context.Context // the handler's; it ends before the job is told to stop
	serving sync.WaitGroup
}

// listen starts the server. On Linux the socket has no file, so that a killed
// worker leaves nothing behind and a full disk does not matter.
func (s *stepServer) listen() (stop func(), err error) {
	address := "@holdfast-steps-" + rand.Text()
	dir := ""
	if runtime.GOOS != "linux" && runtime.GOOS != "android" {
		dir, err = os.MkdirTemp("", "holdfast-")
		if err != nil {
			return nil, err
		}
		address = filepath.Join(dir, "steps")
	}
	listener, err := net.Listen("unix", address)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	s.listener = listener
	s.attempts = map[string]*stepAttempt{}
	var accepting sync.WaitGroup
	accepting.Go(s.accept)
	return func() {
		listener.Close()
		accepting.Wait()
		os.RemoveAll(dir)
	}, nil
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
			go s.serve(conn)
		}
	}
}

// open admits the steps of a job until ctx ends, and returns the value of
// stepsVariable. wait must be called after that. It waits for saves in progress.
func (s *stepServer) open(ctx context.Context) (value string, wait func()) {
	if s.listener == nil {
		return "", func() {}
	}
	token := rand.Text()
	a := &stepAttempt{ctx: ctx}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempts[token] = a
	return token + ":" + s.listener.Addr().String(), func() {
		s.mu.Lock()
		delete(s.attempts, token)
		s.mu.Unlock()
		a.serving.Wait()
	}
}

// join returns the attempt with a token, or nil. The caller must call
// serving.Done.
func (s *stepServer) join(token string) *stepAttempt {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.attempts[token]
	if a != nil {
		a.serving.Add(1)
	}
	return a
}

// serve runs one step. It ignores write errors: a client that has gone sends no
// report, and has no use for a reply.
func (s *stepServer) serve(conn net.Conn) {
	defer conn.Close()
	in := json.NewDecoder(io.LimitReader(conn, maxStepRead))
	out := json.NewEncoder(conn)
	var request stepRequest
	conn.SetDeadline(time.Now().Add(requestTimeout))
	if in.Decode(&request) != nil {
		return
	}
	a := s.join(request.Token)
	if a == nil {
		out.Encode(stepReply{Error: "the attempt has ended"})
		return
	}
	defer a.serving.Done()
	conn.SetDeadline(time.Time{})
	defer context.AfterFunc(a.ctx, func() { conn.SetDeadline(time.Now().Add(time.Second)) })()

	ran := false
	output, err := worker.Step(a.ctx, request.Name, func(ctx context.Context) (stepOutput, error) {
		ran = true
		out.Encode(stepReply{Run: true})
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
