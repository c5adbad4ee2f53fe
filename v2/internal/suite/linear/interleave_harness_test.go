//go:build unix

package linear

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/interleave"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/enginetest/linearize"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/storetest"
)

// The interleaving tests schedule several processes one filesystem operation at
// a time. Their results and the final store must be linearizable. A call whose
// process was killed takes effect before the kill or not at all.

// interScenario is an initial store and one program per process.
type interScenario struct {
	name     string
	consent  bool                // set AutoRecover
	dead     bool                // start with a dead owner's record
	absent   bool                // there is no store yet
	setup    func(c *interCalls) // runs before the programs
	programs []func(c *interClient)
	fault    inject.FSFault // injected into every client
	index    index.Config   // thresholds of every client
}

type interEvent struct {
	call   int
	begins bool
	caller int
	step   history.Step
	result history.Result
	died   bool
}

// interCalls logs the start and end of each call.
type interCalls struct {
	store *holdfast.Store
	clock *history.Clock

	mu       sync.Mutex
	calls    int
	events   []interEvent
	receipts []string // from the setup
}

func (l *interCalls) begin(caller int, st history.Step) (call int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls++
	l.events = append(l.events, interEvent{call: l.calls, begins: true, caller: caller, step: st})
	return l.calls
}

func (l *interCalls) end(call int, a history.Result, died bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, interEvent{call: call, result: a, died: died})
}

// forget removes a call that had no effect and that the model does not describe.
func (l *interCalls) forget(call int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = slices.DeleteFunc(l.events, func(e interEvent) bool { return e.call == call })
}

// made runs and logs a setup call.
func (l *interCalls) made(st history.Step) {
	call := l.begin(0, st)
	a, err := history.On(l.store, l.clock)(context.Background(), st)
	if err != nil {
		panic(err)
	}
	l.end(call, a, false)
	l.receipts = append(l.receipts, a.Receipts()...)
}

// cut returns the events so far, with unfinished calls marked as killed.
func (l *interCalls) cut() []interEvent {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := slices.Clone(l.events)
	open := map[int]bool{}
	for _, e := range out {
		open[e.call] = e.begins
	}
	for call := range l.calls {
		if open[call+1] {
			out = append(out, interEvent{call: call + 1, died: true})
		}
	}
	return out
}

// replayEvents adds events to r in their original order.
func replayEvents(r *history.Record, events []interEvent) error {
	type under struct {
		end      chan interEvent
		reported chan error
	}
	calls := map[int]under{}
	for _, e := range events {
		if !e.begins {
			calls[e.call].end <- e
			if err := <-calls[e.call].reported; err != nil && !errors.Is(err, history.ErrDied) {
				return err
			}
			continue
		}
		c, began := under{make(chan interEvent), make(chan error)}, make(chan struct{})
		calls[e.call] = c
		go func() {
			_, err := r.Do(e.caller, e.step, func() (history.Result, error) {
				close(began)
				end := <-c.end
				if end.died {
					return history.Result{}, history.ErrDied
				}
				return end.result, nil
			})
			c.reported <- err
		}()
		<-began
	}
	return nil
}

// interOptions returns reproducible options for one process.
func interOptions(fs fsguard.FS, who byte, now time.Time) *holdfast.Options {
	o := storetest.SimOptions(fs)
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], uint64(who)+1<<40)
	storetest.Seams(o).Rand = rand.NewChaCha8(seed)
	at := storetest.SimClock.At
	at.Boot += now.Sub(at.Wall)
	at.Wall = now
	storetest.Seams(o).Clock = storetest.FixedClock{At: at}
	return o
}

func (c *interScenario) interleaving() interleave.Interleaving {
	base := &interCalls{clock: history.NewClock()}
	return interleave.Interleaving{
		Name: c.name, Clients: len(c.programs),
		Setup: func(t testing.TB, d *simfs.Disk) { c.make(t, d, base) },
		Begin: func() interleave.Play { return &interRun{scenario: c, base: base, clients: map[int]*interClient{}} },
	}
}

func (c *interScenario) make(t testing.TB, d *simfs.Disk, base *interCalls) {
	d.MkdirAll("/data")
	if c.absent {
		return
	}
	o := interOptions(d.Process(), 's', base.clock.Now())
	storetest.Seams(o).Clock = linClock{base.clock}
	if c.consent {
		o.OnDeadOwner = holdfast.AutoRecover
	}
	s, err := holdfast.Create(t.Context(), simDir, o)
	mustDo(t, err)
	base.store = s
	if c.setup != nil {
		c.setup(base)
	}
	s.Close()
	if c.dead {
		space := simDir + "/" + disk.NamespaceDir
		d.WriteRaw(space+"/"+disk.LockFile, disk.EncodeOwner(disk.NewOwner(disk.Token{7}, storetest.SimClock.At)))
		d.WriteRaw(space+"/"+disk.StateTemp(disk.Token{9}), []byte("half"))
	}
}

// interRun is one run of a scenario.
type interRun struct {
	interCalls
	scenario *interScenario
	base     *interCalls
	clients  map[int]*interClient
	deaths   int
	made     int // successful creations
}

// interClient is one process of a run.
type interClient struct {
	*interleave.Client
	play  *interRun
	store *holdfast.Store
	given []string // receipts of the set-up

	mu  sync.Mutex
	err error // first unexpected error
}

func (c *interClient) options() *holdfast.Options {
	o := interOptions(c.play.scenario.fault.Wrap(c.FS), byte(c.Index), c.play.base.clock.Now())
	storetest.Seams(o).Index = c.play.scenario.index
	return o
}

func (p *interRun) Open(c *interleave.Client) (err error) {
	own := &interClient{Client: c, play: p, given: p.base.receipts}
	p.clients[c.Index] = own
	if !p.scenario.absent {
		own.store, err = holdfast.Open(context.Background(), simDir, own.options())
	}
	return err
}

func (p *interRun) Run(c *interleave.Client) error {
	own := p.clients[c.Index]
	p.scenario.programs[c.Index](own)
	return own.err
}

// Kill logs the death as a call, so that the model can order it against reaps.
func (p *interRun) Kill(c *interleave.Client, kill func()) {
	call := p.begin(c.Index, history.Step{Op: history.Die, Holder: c.Name()})
	kill()
	p.end(call, history.Result{}, false)
	p.deaths++
}

// do makes a call. After ErrStaleLock it recovers and retries.
func (c *interClient) do(st history.Step) history.Result {
	for {
		c.step(st.Op)
		call := c.play.begin(c.Index, st)
		a, err := history.Perform(context.Background(), c.store, st)
		switch {
		case c.Dead():
			c.play.end(call, a, true)
			return history.Result{}
		case errors.Is(err, holdfast.ErrStaleLock):
			c.play.forget(call)
			if c.play.scenario.consent {
				c.fail(fmt.Errorf("although the store recovers by itself: %w", err))
				return a
			}
			c.recover()
		case err != nil:
			c.play.forget(call)
			c.fail(fmt.Errorf("%s: %w", storetest.JSONOf(st), err))
			return a
		default:
			c.play.end(call, a, false)
			return a
		}
	}
}

func (c *interClient) recover() {
	c.step("recover")
	if _, err := c.store.Recover(context.Background()); err != nil && !c.Dead() {
		c.fail(fmt.Errorf("recover: %w", err))
	}
}

// step yields to the scheduler before a call.
func (c *interClient) step(what string) { _ = c.Pause(what) }

func (c *interClient) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
	}
}

func (p *interRun) Cut() func(t testing.TB, fs fsguard.FS, lost bool) error {
	events, made := p.cut(), p.made
	return func(t testing.TB, fs fsguard.FS, lost bool) error {
		r := &history.Record{}
		if err := replayEvents(r, p.base.cut()); err != nil {
			return err
		}
		if err := replayEvents(r, events); err != nil {
			return err
		}
		s, err := p.scenario.find(interOptions(fs, 'z', p.base.clock.Now()), made)
		if err != nil {
			return err
		}
		defer s.Close()
		if err := p.recordFinal(r, s, lost); err != nil {
			return err
		}
		return r.Check(&history.Model{Now: history.Begin}, linearize.Search)
	}
}

// find opens the store as a new process, and recovers it.
func (c *interScenario) find(o *holdfast.Options, made int) (*holdfast.Store, error) {
	ctx := context.Background()
	s, err := holdfast.Open(ctx, simDir, o)
	if c.absent && made == 0 {
		switch { // no creation was acknowledged
		case errors.Is(err, queue.ErrNoStore):
			s, err = holdfast.Create(ctx, simDir, o)
		case errors.Is(err, holdfast.ErrInterruptedInit):
			s, err = holdfast.ResumeCreate(ctx, simDir, o)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("open: %w", err)
	}
	status, err := s.Status(ctx, queue.StatusOptions{})
	if err != nil {
		return nil, fmt.Errorf("status: %w", err)
	}
	if !status.Confirmed {
		if _, err := s.Clear(ctx, "nothing", queue.ClearOptions{}); !errors.Is(err, holdfast.ErrStaleLock) || c.consent {
			return nil, fmt.Errorf("a call under a dead owner's record: %v", err)
		}
		if _, err := s.Recover(ctx); err != nil {
			return nil, fmt.Errorf("recover: %w", err)
		}
	}
	report, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{})
	if err != nil || !report.OK || !report.Confirmed {
		return nil, fmt.Errorf("verify: %+v, %v", report, err)
	}
	return s, nil
}

// recordFinal records the final contents, then reaps, claims and enqueues. It
// skips the reap after a power loss, which may have removed holder files.
func (p *interRun) recordFinal(r *history.Record, s *holdfast.Store, lost bool) error {
	const us = 99
	on := history.On(s, nil)
	do := func(steps ...history.Step) error {
		for _, st := range steps {
			if _, err := r.Do(us, st, func() (history.Result, error) { return on(context.Background(), st) }); err != nil {
				return err
			}
		}
		return nil
	}
	show := func(id string) history.Step { return history.Step{Op: history.Show, Queue: "mail", IDs: []string{id}} }
	status := history.Step{Op: history.Status, Queues: []string{"mail"}}
	if err := do(status, history.Step{Op: history.List, Queue: "mail"}, history.Step{Op: history.ListFailed}, show("a"), show("b")); err != nil {
		return err
	}
	if !lost {
		for _, c := range p.clients {
			die := history.Step{Op: history.Die, Holder: c.Name()}
			if _, err := r.Do(us, die, func() (history.Result, error) { return history.Result{}, nil }); err != nil {
				return err
			}
		}
		if err := do(history.Step{Op: history.Reap}); err != nil {
			return err
		}
	}
	return do(history.Step{Op: history.Claim, Queue: "mail", N: 9, Holder: "new"},
		history.Step{Op: history.Enqueue, Queue: "mail", IDs: []string{"b"}, IfExists: queue.Replace},
		status)
}
