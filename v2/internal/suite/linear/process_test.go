//go:build unix

package linear

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/enginetest/linearize"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

func init() { roles["make calls"] = makeCalls }

// linCall is a request to a child, or its reply. The parent orders calls by when
// it sends and receives them, so no shared clock is needed.
type linCall struct {
	Caller int
	Step   history.Step
	Result history.Result
	Err    string
}

// makeCalls runs the requests on stdin concurrently against store args[0].
func makeCalls(args []string) error {
	s, err := holdfast.Open(context.Background(), args[0], nil)
	if err != nil {
		return err
	}
	in := bufio.NewScanner(os.Stdin)
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		var c linCall
		if err := json.Unmarshal(in.Bytes(), &c); err != nil {
			return err
		}
		go func() {
			var err error
			if c.Result, err = history.Perform(context.Background(), s, c.Step); err != nil {
				c.Err = err.Error()
			}
			storetest.StdoutMu.Lock()
			defer storetest.StdoutMu.Unlock()
			fmt.Println(storetest.JSONOf(c))
		}()
	}
	return in.Err()
}

type linProcess struct {
	*testrun.Process
	name string        // holder name
	gone chan struct{} // closed when its output ends

	mu      sync.Mutex
	waiting map[int]chan linCall // by caller
}

func startCalls(t testing.TB, dir, name string) *linProcess {
	p := &linProcess{Process: testrun.StartRole(t, "make calls", dir), name: name, gone: make(chan struct{}), waiting: map[int]chan linCall{}}
	go func() {
		defer close(p.gone)
		for p.Out.Scan() {
			var c linCall
			if json.Unmarshal(p.Out.Bytes(), &c) != nil {
				return // killed in the middle of a line
			}
			p.mu.Lock()
			to := p.waiting[c.Caller]
			p.mu.Unlock()
			to <- c
		}
	}()
	return p
}

func (p *linProcess) caller(n int, mix history.Mix) history.Caller {
	results := make(chan linCall, 1)
	p.mu.Lock()
	p.waiting[n] = results
	p.mu.Unlock()
	return history.Caller{Mix: mix, Make: func(_ context.Context, st history.Step) (history.Result, error) {
		p.mu.Lock()
		_, err := fmt.Fprintln(p.In, storetest.JSONOf(linCall{Caller: n, Step: st}))
		p.mu.Unlock()
		if err == nil {
			select {
			case c := <-results:
				return c.result()
			case <-p.gone:
			}
			select {
			case c := <-results:
				return c.result()
			default:
			}
		}
		<-p.gone // the call can take effect until then
		return history.Result{}, history.ErrDied
	}}
}

func (c linCall) result() (history.Result, error) {
	if c.Err != "" {
		return c.Result, errors.New(c.Err)
	}
	return c.Result, nil
}

// die kills the process and waits for it.
func (p *linProcess) die() (history.Result, error) {
	if err := p.Cmd.Process.Kill(); err != nil {
		return history.Result{}, err
	}
	<-p.gone
	if err := p.Cmd.Wait(); testrun.KilledBy(err) != syscall.SIGKILL {
		return history.Result{}, fmt.Errorf("the child exited unexpectedly: %v", err)
	}
	return history.Result{}, nil
}

func (p *linProcess) end(t testing.TB) {
	t.Helper()
	if err := p.In.Close(); err != nil {
		t.Error(err)
	}
	<-p.gone
	if err := p.Cmd.Wait(); err != nil {
		t.Error(err)
	}
}

// Calls from several processes are linearizable despite random kills. Leases are
// reaped after their holder dies, and not while it is merely suspended.
func TestLinearizableProcesses(t *testing.T) {
	t.Parallel()
	seed := testrun.Seed(t)
	rounds := *linRounds
	var calls, unknown int
	for round := range uint64(rounds) {
		r := linProcesses(t, rand.New(rand.NewPCG(seed, round)))
		if t.Failed() {
			t.FailNow()
		}
		if err := r.Check(&history.Model{RealClock: true}, linearize.Search); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		all, open := r.Calls()
		calls, unknown = calls+all, unknown+open
	}
	t.Logf("%d histories, %d calls, %d of them interrupted", rounds, calls, unknown)
}

// linProcesses records three processes with two callers each, and kills one or
// two.
func linProcesses(t *testing.T, rng *rand.Rand) *history.Record {
	t.Helper()
	s, dir := storetest.New(t, &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	var ps []*linProcess
	var callers []history.Caller
	mix := history.Standard.Theme(rng.Uint64())
	for i := range 3 {
		p := startCalls(t, dir, fmt.Sprint("p", i))
		ps = append(ps, p)
		mix.Holder = p.name
		callers = append(callers, p.caller(0, mix), p.caller(1, mix))
	}
	r := &history.Record{}
	ran := make(chan error, 1)
	killRNG := rand.New(rand.NewPCG(rng.Uint64(), 0))
	go func() { ran <- r.Run(t.Context(), rng, 8, callers...) }()
	over := false
	for i, p := range ps[:1+killRNG.IntN(2)] {
		for at := len(mix.Prime()) + 2 + killRNG.IntN(24); !over; runtime.Gosched() {
			if all, _ := r.Calls(); all >= at {
				break
			}
			select {
			case err := <-ran:
				over = true
				ran <- err
			default:
			}
		}
		for range killRNG.IntN(1 << 12) {
			runtime.Gosched()
		}
		if killRNG.IntN(2) == 0 { // sometimes suspend it first
			linStop(t, p)
		}
		if _, err := r.Do(len(callers)+i, history.Step{Op: history.Die, Holder: p.name}, p.die); err != nil {
			t.Error(err)
		}
	}
	if err := <-ran; err != nil {
		t.Error(err)
	}
	for _, st := range []history.Step{{Op: history.Reap}, {Op: history.Reap}} {
		if _, err := r.Do(0, st, func() (history.Result, error) { return history.Perform(t.Context(), s, st) }); err != nil {
			t.Error(err)
		}
	}
	if err := r.ReadAll(t.Context(), 0, history.Caller{Mix: mix, Make: history.On(s, nil)}); err != nil {
		t.Error(err)
	}
	for _, p := range ps {
		select {
		case <-p.gone:
		default:
			p.end(t)
		}
	}
	return r
}
