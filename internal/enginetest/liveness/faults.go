package liveness

import (
	"context"
	"sync"
	"time"

	"example.com/holdfast/queue"
)

// faults records what the simulation has done to the system.
type faults struct {
	injecting bool

	lastFault     time.Time // on the monotonic clock
	lastFaultWall time.Time
	lastRisk      time.Time // the latest time at which a live worker may have missed a renewal
	risks         int       // faults in progress that can have that effect

	diskFilled      bool      // the free space was last set below MinFreeBytes
	diskFilledUntil time.Time // when that was last true, if it is not now

	capped    bool // a queue has had a MaxPending
	jumpedFar bool // the clock has been wrong by more than recomputeBeyond

	permanentFaults
}

// disturb starts the recovery bound again.
func (s *sim) disturb() {
	s.lastFault = time.Now()
	s.lastFaultWall = s.clock.now()
}

// recovered reports whether the recovery bound has passed since the last fault.
func (s *sim) recovered() bool { return !s.injecting && time.Since(s.lastFault) > s.recoveryBound() }

// risk marks the start of a fault that can cost a live worker its leases.
func (s *sim) risk() (end func()) {
	s.risks++
	return func() {
		s.risks--
		s.lastRisk = time.Now()
	}
}

// leasesAtRiskSince reports whether a fault explains that a live worker has lost
// a lease that it took at t. After a fault a renewal may be backing off.
func (s *sim) leasesAtRiskSince(t time.Time) bool {
	return s.risks > 0 || s.lastRisk.Add(longestBackoff).After(t)
}

// injectFaults runs the first phase. Each type of fault that the seed has
// selected comes and goes in a goroutine of its own, so the types overlap.
func (s *sim) injectFaults(r dice) {
	types := some(r, 0.6, s.killWorker, s.stopWorker, s.restartWorker, s.suspendMachine, s.disturbClock, s.pauseQueue, s.capQueue, s.banGroup, s.runSchedule)
	if s.backend.Disk != nil {
		types = append(types, some(r, 0.6, s.killInCommit, s.stopInCommit, s.fillDisk)...)
	}
	s.injecting = true
	end := time.Now().Add(faultPhase)
	var injectors sync.WaitGroup
	for _, inject := range types {
		r := newDice(s.seed, r.Uint64())
		injectors.Go(func() {
			s.locked(func() {
				for {
					s.sleep(r.between(0, faultPhase/2))
					if time.Now().After(end) {
						return
					}
					inject(r)
				}
			})
		})
	}
	s.sleep(faultPhase)
	s.unlocked(injectors.Wait)
}

func (s *sim) anyWorker(r dice) *process { return pick(r, s.services...).process }

func (s *sim) killWorker(r dice) {
	p := s.anyWorker(r)
	s.note(aboutFaults, "kill %s", p.name)
	p.kill()
}

func (s *sim) restartWorker(r dice) {
	v := pick(r, s.services...)
	s.note(aboutFaults, "terminate %s", v.process.name)
	v.terminate()
}

func (s *sim) stopWorker(r dice) {
	defer s.risk()()
	p := s.anyWorker(r)
	d := r.between(time.Second, 2*time.Minute)
	s.note(aboutFaults, "stop %s for %v", p.name, d.Round(time.Second))
	resume := p.stop()
	s.sleep(d)
	resume()
}

// commitSteps is about the number of writes, syncs and renames of a commit.
const commitSteps = 8

// trapWorker interrupts the next commit of a worker, if there is one soon.
func (s *sim) trapWorker(r dice, longest time.Duration, spring func(*process)) {
	p := s.anyWorker(r)
	if p.trap.Load() != nil {
		return
	}
	p.setTrap(1+r.IntN(commitSteps), func() { spring(p) })
	s.sleep(30 * time.Second)
	p.trap.Store(nil)
	s.sleep(longest)
}

func (s *sim) killInCommit(r dice) {
	s.trapWorker(r, 0, func(p *process) {
		s.note(aboutFaults, "kill %s in a commit", p.name)
		p.kill()
	})
}

func (s *sim) stopInCommit(r dice) {
	defer s.risk()()
	d := r.between(time.Second, 90*time.Second)
	s.trapWorker(r, d, func(p *process) {
		s.note(aboutFaults, "stop %s in a commit for %v", p.name, d.Round(time.Second))
		select {
		case <-time.After(d):
		case <-p.ctx.Done():
		}
	})
}

func (s *sim) suspendMachine(r dice) {
	defer s.risk()()
	d := r.between(time.Second, 5*time.Minute)
	s.note(aboutFaults, "suspend the machine for %v", d.Round(time.Second))
	s.clock.suspend(d)
}

const year = 365 * 24 * time.Hour

func (s *sim) setClockWrong(r dice) {
	minutes := r.between(time.Minute, 10*time.Minute)
	s.jumpClock(pick(r, minutes, -minutes, time.Hour, time.Hour, -time.Hour, 9*time.Hour, -9*time.Hour, year, year, s.clock.to1970()))
}

func (s *sim) disturbClock(r dice) {
	s.setClockWrong(r)
	s.sleep(r.between(time.Second, 2*time.Minute))
	s.jumpClock(0)
}

func (s *sim) jumpClock(wrong time.Duration) {
	defer s.risk()()
	s.clock.setWrong(wrong)
	s.jumpedFar = s.jumpedFar || wrong.Abs() > recomputeBeyond
	s.note(aboutFaults, "set the clock to %s, wrong by %v", s.clock.now().Format(time.DateTime), wrong.Round(time.Second))
}

func (s *sim) pauseQueue(r dice) {
	s.setPaused(true)
	s.sleep(r.between(time.Second, 2*time.Minute))
	s.setPaused(false)
}

// setPaused tries until it succeeds.
func (s *sim) setPaused(paused bool) {
	change := func(ctx context.Context, store queue.Store) error {
		if paused {
			return store.Pause(ctx, pausedQueue, queue.PauseOptions{})
		}
		return store.Resume(ctx, pausedQueue, queue.ResumeOptions{})
	}
	for s.call(change) != nil {
		s.sleep(5 * time.Second)
	}
	s.note(aboutFaults, "queue %s is paused: %t", pausedQueue, paused)
}

// fillDisk takes the free space in steps, including what the store frees
// meanwhile, and then gives it back.
func (s *sim) fillDisk(r dice) {
	defer s.risk()()
	for _, free := range []uint64{MinFreeBytes / 2, r.Uint64N(16 << 10), 0, 0} {
		s.setFree(free)
		s.sleep(r.between(0, 30*time.Second))
	}
	s.setFree(1 << 40)
}

func (s *sim) setFree(bytes uint64) {
	s.note(aboutFaults, "the disk has %d bytes free", bytes)
	s.backend.Disk.SetFree(bytes)
	if s.diskFilled {
		s.diskFilledUntil = time.Now()
	}
	s.diskFilled = bytes < MinFreeBytes
}
