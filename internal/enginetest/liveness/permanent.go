package liveness

import (
	"context"
	"slices"
	"time"

	"example.com/holdfast/queue"
)

// permanentFaults are the faults that nobody repairs.
type permanentFaults struct {
	paused       bool // pausedQueue
	groupStopped bool // stoppedGroup in mainQueue
	diskTight    bool // only tightSpace is free for messages and garbage

	storeFault storeFault
	stuck      []stuckPart
}

// A storeFault affects every queue. A seed has at most one.
type storeFault string

const (
	noFault       storeFault = ""
	noWorkers     storeFault = "every worker is dead"
	clockIn1970   storeFault = "the clock is in 1970"
	diskFull      storeFault = "other programs have filled the disk"
	stoppedWriter storeFault = "a writer is stopped with the lock"
	deadWriter    storeFault = "a writer died in a commit, and nobody consents to recovery"
)

// isOutage reports whether the store refuses or blocks every change.
func (f storeFault) isOutage() bool { return f == stoppedWriter || f == deadWriter }

const tightSpace = 256 << 10

// leaveQueueFaults starts permanent faults that leave most work unaffected.
// They may begin while the clock is wrong, which is corrected afterwards.
func (s *sim) leaveQueueFaults(r dice) {
	if r.chance(0.5) {
		s.setClockWrong(r)
	}
	p := &producer{sim: s, r: r}
	for _, leave := range some(r, 0.35, p.leavePoison, p.leaveOrphan, p.leavePause, p.leaveGroupPause, p.leaveQueue, p.leaveLease, p.leaveTightDisk) {
		leave()
	}
	if s.clock.read().wrong != 0 {
		s.jumpClock(0)
	}
	s.injecting = false
	s.disturb()
}

// enqueueWitness enqueues a job that shows a fault whatever else the seed does.
func (p *producer) enqueueWitness(name, kind string) *job {
	j := p.newJob(name, time.Second, 0)
	j.message.Kind = kind
	j.witness = true
	p.enqueue(j)
	return j
}

// leavePoison enqueues a job that kills every worker, among others that are
// claimed with it and still run when it does.
func (p *producer) leavePoison() {
	var batch []*job
	for range 5 {
		batch = append(batch, p.newJob(mainQueue, 2*time.Second, 0))
	}
	poison := pick(p.r, batch...)
	poison.crashes = forever
	poison.takes = time.Second
	p.note(aboutFaults, "permanent: %s is poison", poison.name)
	p.enqueueBatch(batch)
}

func (p *producer) leaveOrphan() {
	p.note(aboutFaults, "permanent: nobody handles the kind %q", orphanKind)
	p.enqueueWitness(mainQueue, orphanKind)
}

func (p *producer) leavePause() {
	p.setPaused(true)
	p.paused = true
	p.enqueueWitness(pausedQueue, "")
}

// leaveQueue kills the only worker of sideQueue, perhaps while it has a lease.
func (p *producer) leaveQueue() {
	p.enqueueWitness(sideQueue, "")
	p.sleep(p.r.between(0, 2*time.Second))
	for _, v := range p.services {
		if slices.Contains(v.queues, sideQueue) {
			p.retire(v)
		}
	}
	p.enqueueWitness(sideQueue, "")
}

func (s *sim) retire(v *service) {
	s.note(aboutFaults, "permanent: %s is dead", v.process.name)
	v.retired = true
	v.process.kill()
}

// leaveLease kills a worker that has a lease. If the clock is ahead, the lease
// lasts that much longer, unless the engine notices the death or has a boot clock.
func (p *producer) leaveLease() {
	j := p.enqueueWitness(pick(p.r, mainQueue, limitedQueue), "")
	p.sleep(p.r.between(0, time.Second))
	if j.claim != nil {
		p.note(aboutFaults, "permanent: kill %s, which has claimed %s", j.claim.process.name, j.name)
		j.claim.process.kill()
	}
}

func (p *producer) leaveTightDisk() {
	if p.backend.Disk != nil {
		p.diskTight = true
		p.setFree(MinFreeBytes + tightSpace)
	}
}

// leaveStoreFault may start a permanent fault that affects every queue.
func (s *sim) leaveStoreFault(r dice) {
	choices := []storeFault{noWorkers, clockIn1970}
	if s.backend.Disk != nil {
		choices = append(choices, diskFull, stoppedWriter, deadWriter)
	}
	if r.chance(0.5) {
		return
	}
	s.storeFault = pick(r, choices...)
	s.note(aboutFaults, "permanent: %s", s.storeFault)
	switch s.storeFault {
	case noWorkers:
		for _, v := range s.services {
			s.retire(v)
		}
		(&producer{sim: s, r: r}).enqueueWitness(mainQueue, "")
	case clockIn1970:
		s.jumpClock(s.clock.to1970())
	case diskFull:
		s.risk()
		s.setFree(pick[uint64](r, 0, 4<<10, MinFreeBytes/2))
	case stoppedWriter:
		s.risk()
		s.interruptWriter(1+r.IntN(4), func(p *process) { <-p.ctx.Done() })
	case deadWriter:
		var err error
		s.unlocked(func() { err = s.backend.Disk.RefuseRecovery() })
		s.must(err)
		s.interruptWriter(2+r.IntN(3), (*process).kill) // the first step writes the owner record
	}
	s.disturb()
}

// interruptWriter starts a process that never finishes its first commit.
func (s *sim) interruptWriter(step int, spring func(*process)) {
	p := s.start("writer")
	p.setTrap(step, func() { spring(p) })
	s.goroutines.Go(func() {
		_ = p.handle.Store.Configure(context.Background(), "other", queue.ConfigureOptions{Concurrency: new(1)}) // fails once p is dead
	})
}
