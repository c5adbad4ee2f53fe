//go:build unix

package work

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

// "holdfast enqueue --follow-up" does not open the store. It asks the worker that
// runs its job to call OnAck, so shell jobs follow the same rules as Go handlers.
// It uses the socket of the job's steps:
//
//	enqueue:  stepRequest with FollowUp set, and followUpRequest
//	worker:   followUpReply
type (
	followUpRequest struct {
		Store   string // the location of the store that the command has selected
		Flows   []flowForm
		Refusal string // instead of the others: why the command has failed
	}
	followUpReply struct {
		Error                string
		TooLarge, OtherStore bool // which error it is
	}
)

// A flowForm is a queue.Flow in a followUpRequest. It has the unique key as
// bytes, because JSON would alter one that is not UTF-8, such as a file name.
type flowForm struct {
	queue.Flow
	Unique   []byte
	Children []flowForm
}

func formOf(f queue.Flow) flowForm {
	form := flowForm{Flow: f, Unique: []byte(f.Message.Unique)}
	form.Message.Unique = ""
	for _, child := range f.Children {
		form.Children = append(form.Children, formOf(child))
	}
	return form
}

func (form flowForm) value() queue.Flow {
	f := form.Flow
	f.Message.Unique = string(form.Unique)
	for _, child := range form.Children {
		f.Children = append(f.Children, child.value())
	}
	return f
}

const (
	// maxFollowUpBytes limits what the worker holds in memory for one attempt. It
	// equals the limit of an ack over HTTP.
	maxFollowUpBytes = 32 << 20

	// maxFollowUpRead limits an encoded followUpRequest. JSON takes up to six
	// bytes for one, and each message has further fields.
	maxFollowUpRead = 8 * maxFollowUpBytes
)

var (
	errTooManyFollowUps = clierr.Wrapf(queue.ErrTooLarge, "a job may add at most %d follow-ups or %d MiB; let one of them add the rest",
		rules.MaxFollowUps, maxFollowUpBytes>>20)
	errOtherStore = clierr.Usagef("a follow-up goes into the store of its job; leave out --store and --dir, and keep the worker's $HOLDFAST_STORE")
)

// A followUpSize counts messages and their bytes.
type followUpSize struct{ messages, bytes int }

func (s *followUpSize) add(f queue.Flow) {
	s.messages++
	s.bytes += len(f.Message.Payload) + len(f.Message.Unique)
	for name, value := range f.Message.Headers {
		s.bytes += len(name) + len(value)
	}
	for _, child := range f.Children {
		s.add(child)
	}
}

func (s followUpSize) check() error {
	if s.messages > rules.MaxFollowUps || s.bytes > maxFollowUpBytes {
		return errTooManyFollowUps
	}
	return nil
}

// followUps attaches the follow-ups of one attempt to its job. It is safe for
// concurrent use.
type followUps struct {
	job   *worker.Job[json.RawMessage]
	store string // the location of the worker's store

	mu      sync.Mutex
	size    followUpSize
	refused error // the first request that has failed
}

// refusal returns an error if any follow-up was not attached. An ack would then
// lose it.
func (f *followUps) refusal() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.refused
}

// receive reads and answers one request. ctx ends when the attempt is stopped.
func (f *followUps) receive(ctx context.Context, in *json.Decoder) followUpReply {
	var request followUpRequest
	if err := in.Decode(&request); err != nil {
		request.Refusal = fmt.Sprintf("its command ended while sending it: %v", err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.attach(ctx, request)
	if err == nil {
		return followUpReply{}
	}
	if f.refused == nil {
		f.refused = err
	}
	return followUpReply{Error: err.Error(), TooLarge: errors.Is(err, queue.ErrTooLarge), OtherStore: errors.Is(err, errOtherStore)}
}

// attach attaches all follow-ups of a request, or none. The caller holds f.mu.
func (f *followUps) attach(ctx context.Context, request followUpRequest) error {
	switch {
	case request.Refusal != "":
		return errors.New(request.Refusal)
	case ctx.Err() != nil:
		return errors.New("the attempt has ended")
	case !sameStore(request.Store, f.store):
		return errOtherStore
	}
	size := f.size
	var changes []queue.Change
	for _, form := range request.Flows {
		flow := form.value()
		size.add(flow)
		changes = append(changes, wire.FollowUp(flow))
	}
	if err := size.check(); err != nil {
		return err
	}
	f.size = size
	f.job.OnAck(changes...)
	return nil
}

// sameStore reports whether two locations are equal, or are paths of one file or
// directory.
func sameStore(a, b string) bool {
	if a == b {
		return true
	}
	infoA, errA := os.Stat(strings.TrimPrefix(a, "sqlite:"))
	infoB, errB := os.Stat(strings.TrimPrefix(b, "sqlite:"))
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
