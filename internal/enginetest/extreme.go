package enginetest

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
)

// concurrentCalls is the number of extreme calls that are made beside valid ones.
const concurrentCalls = 300

// extremeCalls returns the number of calls that a run compares with the memory
// engine.
func extremeCalls() int {
	if testrun.Exhaustive() {
		return 800
	}
	return 300
}

// ExtremeArguments calls every method with zero and extreme arguments on a store
// that is in use. Each call must succeed or return a documented error, as it does
// on the memory engine. A refused call must change nothing, and concurrent valid
// calls must not notice it.
func ExtremeArguments(t *testing.T, open Open) { forSeeds(t, 2, open, extremeArguments) }

func extremeArguments(t *testing.T, open Open, seed uint64) error {
	want := newProgram(t.Context(), seed)
	got := newProgram(t.Context(), seed)
	want.store = memory.New(&memory.Options{Now: want.clock.Now})
	got.store, _ = open(t, got.clock, seed)
	got.reference = want
	for n := range extremeCalls() {
		if n%50 == 0 {
			want.populate(n)
			got.populate(n)
		}
		if err := compareExtreme(want, got); err != nil {
			return fmt.Errorf("call %d: %w", n, err)
		}
	}
	return got.disturb()
}

// populate adds messages in every state, and leaves no tick due.
func (p *program) populate(n int) {
	p.large = false
	p.extended = n >= extremeCalls()/5
	p.advance(time.Minute)
	for range 10 {
		_, method, args := p.change()
		p.call(method, args...)
	}
	name := p.queue()
	p.call("Resume", name, queue.ResumeOptions{})
	p.call("Configure", name, history.Replacing(queue.Settings{}))
	for i := range 6 {
		id := fmt.Sprint("p", n+i)
		p.call("Update", queue.EnqueueChange{Queue: name, Message: queue.Message{ID: id, Payload: p.payload()}}, queue.LoadChange{Queue: name, ID: id})
		if i < 2 {
			p.call("Fail", p.receipts[len(p.receipts)-1], queue.FailOptions{})
		}
	}
	p.call("FirePeriodic")
	p.lines = nil
}

// An extremeCall is a call of one method. args omits the context.
type extremeCall struct {
	method string
	args   []reflect.Value
	long   bool // it has a list that an engine may refuse as too large
}

// methodsOf lists the methods of an interface that take a context. Update appears
// several times, because it has many types of change.
func methodsOf(t reflect.Type) (methods []reflect.Method) {
	for m := range t.Methods() {
		switch {
		case m.Name == "Update":
			methods = append(methods, slices.Repeat([]reflect.Method{m}, 12)...)
		case m.Name == "CollectGarbage", m.Name == "Resolve": // their results depend on the engine
		case m.Type.NumIn() > 0:
			methods = append(methods, m)
		}
	}
	return methods
}

var storeMethods = methodsOf(reflect.TypeFor[queue.Store]())

// extremeCall returns a call with valid arguments and up to three mutations, or
// with only zero values.
func (p *program) extremeCall(m reflect.Method) extremeCall {
	texts := []string{p.queue(), p.id()}
	switch m.Name {
	case "RunPeriodic", "DeletePeriodic":
		texts[1] = p.periodicName()
	}
	c := extremeCall{method: m.Name}
	zero := p.IntN(20) == 0
	for i := 1; i < m.Type.NumIn(); i++ {
		arg := p.valid(m.Type.In(i), texts[min(i-1, 1)])
		if zero {
			arg.SetZero()
		}
		c.args = append(c.args, arg)
	}
	if zero || c.args == nil {
		return c
	}
	for range pick(p, 1, 1, 1, 2, 3) {
		// The last argument usually has the most fields.
		if p.mutate(pick(p, c.args[len(c.args)-1], pick(p, c.args...))) {
			c.long = true
		}
	}
	return c
}

func (c extremeCall) listsByName() bool {
	return c.method == "List" && c.args[1].Interface().(queue.ListOptions).Namespace != nil
}

func (c extremeCall) String() string {
	var args []string
	for _, arg := range c.args {
		args = append(args, fmt.Sprintf("%.1500s", fmt.Sprintf("%#v", arg)))
	}
	return c.method + "(" + strings.Join(args, ", ") + ")"
}

func (c extremeCall) blocks() bool { return strings.HasPrefix(c.method, "Wait") }

// on makes the call, and returns a panic as an error.
func (c extremeCall) on(ctx context.Context, s queue.Store) (result any, err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic: %v", value)
		}
	}()
	method := reflect.ValueOf(s).MethodByName(c.method)
	call := method.Call
	if method.Type().IsVariadic() {
		call = method.CallSlice
	}
	out := call(append([]reflect.Value{reflect.ValueOf(ctx)}, c.args...))
	err, _ = out[len(out)-1].Interface().(error)
	if len(out) == 2 {
		result = out[0].Interface()
	}
	return result, err
}

// refusals lists the errors that arguments may cause on a healthy store.
var refusals = []error{
	queue.ErrInvalid, queue.ErrInvalidPayload, queue.ErrInvalidReceipt, queue.ErrTooLarge,
	queue.ErrDuplicate, queue.ErrFlowFailed, queue.ErrNotFound, queue.ErrLeased, queue.ErrWaiting, queue.ErrStale, queue.ErrGone,
	queue.ErrFailedExists, queue.ErrNotFailed, queue.ErrInFlight, queue.ErrChildLost, queue.ErrDoubtful, queue.ErrUnresolved, context.Canceled,
	queue.ErrQueueFull,
}

// classOf names the refusals that err matches. It returns an error if there are none.
func classOf(err error) (class string, _ error) {
	if err == nil {
		return "success", nil
	}
	for _, refusal := range refusals {
		if errors.Is(err, refusal) {
			class += "[" + refusal.Error() + "]"
		}
	}
	if class == "" {
		return "", fmt.Errorf("undocumented error: %.500v", err)
	}
	return class, nil
}

var generatedID = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// perform makes a call, and describes its result and the store's state in text
// that is the same on every engine.
func (p *program) perform(c extremeCall) (text string, _ error) {
	before, err := p.store.Status(p.ctx, queue.StatusOptions{})
	if err != nil {
		return "", err
	}
	var result any
	var refusal error
	if c.blocks() {
		p.await(func(ctx context.Context) error {
			result, refusal = c.on(ctx, p.store)
			return refusal
		})
	} else {
		ctx, cancel := context.WithTimeout(p.ctx, time.Minute)
		defer cancel()
		result, refusal = c.on(ctx, p.store)
	}
	text, err = classOf(refusal)
	if err != nil {
		return "", err
	}
	after, err := p.store.Status(p.ctx, queue.StatusOptions{})
	if err != nil {
		return "", fmt.Errorf("afterwards: %w", err)
	}
	if refusal != nil && !errors.Is(refusal, context.Canceled) && after.Revision != before.Revision {
		return "", fmt.Errorf("it changed the store although it returned %.500v", refusal)
	}
	// Failed names sort differently in each store, and engines add findings.
	if !c.listsByName() && c.method != "Health" {
		text += " " + generatedID.ReplaceAllString(p.format(result), "UUID")
	}
	return text + " " + p.format(after), nil
}

// compareExtreme makes one call on the reference and on the engine.
func compareExtreme(want, got *program) error {
	wantCall := want.extremeCall(pick(want, storeMethods...))
	gotCall := got.extremeCall(pick(got, storeMethods...))
	var wantText string
	var wantErr error
	if wantCall.blocks() { // the reference shows whether the engine will block
		wantText, wantErr = want.perform(wantCall)
	}
	gotText, err := got.perform(gotCall)
	if err != nil {
		return fmt.Errorf("%v: %w", gotCall, err)
	}
	if gotCall.long && strings.Contains(gotText, "["+queue.ErrTooLarge.Error()+"]") {
		return nil
	}
	if !wantCall.blocks() {
		wantText, wantErr = want.perform(wantCall)
	}
	if wantErr != nil {
		return fmt.Errorf("%v on the memory engine: %w", wantCall, wantErr)
	}
	if gotText != wantText {
		return fmt.Errorf("%v differs:\n%s", gotCall, difference(gotText, wantText))
	}
	return nil
}

// disturb makes extreme calls from several goroutines, some with a context that
// ends early. Other goroutines process messages meanwhile, so an engine that
// merges calls puts both kinds in one batch.
func (p *program) disturb() error {
	const goroutines = 4
	calls := make(chan extremeCall, concurrentCalls)
	for range concurrentCalls {
		calls <- p.extremeCall(pick(p, storeMethods...))
	}
	close(calls)

	errs := make([]error, 2*goroutines)
	var wg sync.WaitGroup
	for i := range goroutines {
		wg.Go(func() {
			for c := range calls {
				errs[i] = errors.Join(errs[i], c.interrupted(p.ctx, p.store, i == 0))
			}
		})
		wg.Go(func() {
			// The limit keeps a slow caller from leaving millions of commits behind.
			for n := 0; n < concurrentCalls && errs[goroutines+i] == nil && (n == 0 || len(calls) > 0); n++ {
				errs[goroutines+i] = processOne(p.ctx, p.store, fmt.Sprint("bystander", i))
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// interrupted makes the call and checks the class of its error. It cancels the
// call soon if it may block, or if always is set.
func (c extremeCall) interrupted(ctx context.Context, s queue.Store, always bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if always || c.blocks() {
		defer time.AfterFunc(100*time.Microsecond, cancel).Stop()
	}
	_, refusal := c.on(ctx, s)
	if c.method == "Migrate" && errors.Is(refusal, queue.ErrMigrated) {
		return nil // another goroutine may migrate the same message
	}
	if _, err := classOf(refusal); err != nil {
		return fmt.Errorf("concurrent %v: %w", c, err)
	}
	return nil
}

// processOne enqueues, claims and acks a message.
func processOne(ctx context.Context, s queue.Store, name string) error {
	e, err := s.Enqueue(ctx, name, queue.Message{Payload: []byte("1")})
	if err != nil {
		return fmt.Errorf("a valid enqueue failed: %w", err)
	}
	d, err := s.Load(ctx, name, e.ID, queue.LoadOptions{})
	if err != nil {
		return fmt.Errorf("a valid load failed: %w", err)
	}
	if err := s.Ack(ctx, d.Receipt); err != nil {
		return fmt.Errorf("a valid ack failed: %w", err)
	}
	return nil
}
