package liveness

import (
	"context"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
)

// Lengths of the phases in simulated time.
const (
	faultPhase  = 6 * time.Minute
	steadyPhase = 4 * time.Minute // counted from the end of the recovery bound
)

// A sim is the run of one seed.
type sim struct {
	plan
	t       *testing.T
	seed    uint64
	began   time.Time
	clock   *simClock
	backend Backend
	report  *report

	goroutines sync.WaitGroup

	// mu guards the rest of sim, and all jobs, services and processes. The
	// simulation's goroutines hold it except while they sleep or call the store,
	// because synctest cannot advance time while a goroutine waits for a mutex.
	mu sync.Mutex
	ledger
	faults
	client    *process // of the producer and the operator; it is never killed
	observer  *process // of the audit
	processes []*process
	producing bool
}

// Streams of random numbers.
const (
	planStream = iota
	engineStream
	producerStream
	faultStream
	firstProcessStream
)

func newSim(t *testing.T, engine Engine, seed uint64, r *report) *sim {
	s := &sim{plan: newPlan(newDice(seed, planStream)), t: t, seed: seed, began: time.Now(), report: r}
	s.generations = map[string]*job{}
	s.clock = &simClock{began: s.began, bootID: s.bootID}
	s.backend = engine(t, s.clock.instant, newDice(seed, engineStream).Rand)
	s.clock.suspend(7 * 24 * time.Hour) // so that only 1970 is earlier than the store's creation
	return s
}

func (s *sim) run() {
	s.mu.Lock()
	defer s.shutDown()
	r := newDice(s.seed, faultStream)
	s.setUp(r)

	s.producing = true
	s.spawn(newProducer(s).run)
	s.injectFaults(r)
	s.leaveQueueFaults(r)

	s.note(aboutFaults, "no more faults are injected; the recovery bound is %v", s.recoveryBound())
	s.auditFor(r.between(0, s.recoveryBound()+steadyPhase))
	s.leaveStoreFault(r)
	s.auditUntilSteady()
	s.checkHealth()

	s.producing = false
	s.note(aboutFaults, "no more work arrives")
	s.auditFor(time.Minute)
	s.checkQuiet(pick(r, 12*time.Minute, 12*time.Minute, 12*time.Minute, time.Hour))
	s.auditUntilSteady()
	s.checkHealth()
	s.auditHistories()
	s.checkBacklogOfTicks()
	s.checkStuckParts(r)
}

func (s *sim) setUp(r dice) {
	s.note(aboutFaults, "lease %v, reap every %v, %d expiries, limits %+v, boot clock %t",
		s.lease, s.reapEvery, s.retry.MaxExpiries, s.limits, s.bootID != "")
	s.client = s.start("client")
	s.observer = s.start("observer")
	s.must(s.call(func(ctx context.Context, store queue.Store) error {
		return store.Configure(ctx, limitedQueue, history.Replacing(s.limits))
	}))
	s.setSchedules(r)
	for _, v := range s.services {
		s.spawn(func() { s.supervise(v) })
		s.sleep(r.between(time.Millisecond, time.Second))
	}
}

// shutDown ends every goroutine, as synctest requires.
func (s *sim) shutDown() {
	s.producing = false
	for _, v := range s.services {
		v.retired = true
	}
	for _, p := range s.processes {
		p.kill()
	}
	s.mu.Unlock()
	s.goroutines.Wait()
	for _, p := range s.processes {
		p.handle.Close()
	}
}

// spawn runs f in a new goroutine that holds s.mu.
func (s *sim) spawn(f func()) {
	s.goroutines.Go(func() { s.locked(f) })
}

func (s *sim) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *sim) unlocked(f func()) {
	s.mu.Unlock()
	defer s.mu.Lock()
	f()
}

func (s *sim) sleep(d time.Duration) {
	s.unlocked(func() { time.Sleep(d) })
}

// callTimeout ends a call that waits for a stopped lock holder.
const callTimeout = 20 * time.Second

// call uses the store as the producer or the operator.
func (s *sim) call(f func(context.Context, queue.Store) error) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	s.unlocked(func() { err = f(ctx, s.client.handle.Store) })
	return err
}

// must ends the test after an error that no fault explains.
func (s *sim) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("seed %d: %v\n%s", s.seed, err, s.report.trace.about(aboutFaults))
	}
}
