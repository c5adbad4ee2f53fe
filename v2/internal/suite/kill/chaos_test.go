//go:build unix

package kill

import (
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/worker"
)

// TestChaos kills and suspends worker processes at random while the clocks jump.
// Every message must be acked or failed exactly once.

var chaosRounds = flag.Int("chaos.rounds", 60, "rounds of the chaos run")

func init() { roles["chaos worker"] = chaosWorker }

const (
	chaosQueue    = "mail"
	chaosMessages = 150
	chaosWorkers  = 3
	chaosLease    = 30 * time.Second
)

// steppedClock is the system clock plus wall and boot offsets, which all
// processes read from one file.
type steppedClock struct {
	file   string
	noBoot bool // this process cannot read the boot id
}

func (c steppedClock) Now() core.Instant {
	b, err := os.ReadFile(c.file)
	if err != nil || len(b) != 16 {
		panic(fmt.Sprintf("the clock: %d bytes, %v", len(b), err))
	}
	at := seam.SystemClock{}.Now()
	at.Wall = at.Wall.Add(time.Duration(binary.LittleEndian.Uint64(b)))
	if at.Boot += time.Duration(binary.LittleEndian.Uint64(b[8:])); c.noBoot {
		at.BootID = ""
	}
	return at
}

// step replaces the offsets atomically.
func (c steppedClock) step(t testing.TB, wall, boot time.Duration) {
	var b [16]byte
	binary.LittleEndian.PutUint64(b[:], uint64(wall))
	binary.LittleEndian.PutUint64(b[8:], uint64(boot))
	mustDo(t, os.WriteFile(c.file+".new", b[:], 0o600))
	mustDo(t, os.Rename(c.file+".new", c.file))
}

// chaosWorker prints each settlement until SIGTERM. Arguments: directory, clock
// file, "boot" or "no boot", seed.
func chaosWorker(args []string) error {
	seed, err := strconv.ParseUint(args[3], 10, 64)
	if err != nil {
		return err
	}
	s, err := holdfast.Open(context.Background(), args[0], storetest.Options(seam.Options{Clock: steppedClock{args[1], args[2] == "no boot"}}))
	if err != nil {
		return err
	}
	defer s.Close()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	fmt.Println("ready")
	var mu sync.Mutex
	rng := rand.New(rand.NewPCG(seed, 0))
	draw := func(n int) int {
		mu.Lock()
		defer mu.Unlock()
		return rng.IntN(n)
	}
	handler := func(ctx context.Context, m *worker.Job[string]) error {
		for range draw(10) { // simulate work
			if _, err := s.Status(ctx, queue.StatusOptions{}); err != nil {
				return err
			}
		}
		switch n := draw(100); {
		case n < 15:
			return errors.New("no luck")
		case n < 20:
			panic("a bug")
		case n < 23:
			return worker.Fail(errors.New("bad data"))
		case n < 28:
			return worker.Snooze(time.Millisecond)
		}
		return nil
	}
	return worker.Run(ctx, queue.New[string](s, chaosQueue), handler, worker.Options{
		Concurrency: 3, Lease: chaosLease, ReapEvery: 10 * time.Millisecond, StoreFailures: -1, Label: fmt.Sprint(os.Getpid()),
		Retry:  worker.RetryPolicy{Base: time.Millisecond, Max: 4 * time.Millisecond, MaxFailures: 6, MaxExpiries: 100},
		Logger: slog.New(slog.DiscardHandler),
		Observe: func(e worker.Event) {
			switch e.Kind {
			case worker.EventCompleted, worker.EventFailed, worker.EventLost:
				fmt.Println(e.Kind, e.ID)
			}
		},
	})
}

type chaos struct {
	t          *testing.T
	s          *holdfast.Store
	dir        string
	rng        *rand.Rand
	clock      steppedClock
	wall, boot time.Duration
	alive      []*chaosChild
	mu         sync.Mutex
	output     []string // lines such as "acked ID"
	counts     map[string]int
}

type chaosChild struct {
	*testrun.Process
	stopped bool
	ready   chan struct{} // closed once it handles SIGTERM
	ended   chan error
}

func (c *chaos) start() {
	c.t.Helper()
	boot := "boot"
	if c.rng.IntN(3) == 0 {
		boot = "no boot"
	}
	p := &chaosChild{Process: testrun.StartRole(c.t, "chaos worker", c.dir, c.clock.file, boot, fmt.Sprint(c.rng.Uint64())), ready: make(chan struct{}), ended: make(chan error, 1)}
	go func() {
		if p.Out.Scan() {
			close(p.ready)
		}
		for p.Out.Scan() {
			c.mu.Lock()
			c.output = append(c.output, p.Out.Text())
			c.mu.Unlock()
		}
		p.ended <- p.Cmd.Wait()
	}()
	c.alive = append(c.alive, p)
}

func (p *chaosChild) signal(sig syscall.Signal) { _ = p.Cmd.Process.Signal(sig) }

// kill sends SIGKILL to a random child.
func (c *chaos) kill() {
	if len(c.alive) == 0 {
		return
	}
	i := c.rng.IntN(len(c.alive))
	p := c.alive[i]
	c.alive = slices.Delete(c.alive, i, i+1)
	p.signal(unix.SIGKILL)
	if err := <-p.ended; testrun.KilledBy(err) != unix.SIGKILL {
		c.t.Errorf("a worker exited unexpectedly: %v", err)
	}
	c.counts["killed"]++
}

// stop suspends a random child while the store's locks are free. Suspending a
// lock holder would block every process.
func (c *chaos) stop() {
	for range 20 {
		for _, p := range c.alive {
			p.signal(unix.SIGSTOP)
		}
		for _, p := range c.alive {
			storetest.AwaitStopped(c.t, p.Cmd.Process.Pid)
		}
		free := c.locksAreFree()
		victim := -1
		if free && len(c.alive) > 0 {
			victim = c.rng.IntN(len(c.alive))
			if c.alive[victim].stopped {
				victim = -1
			}
		}
		for i, p := range c.alive {
			if p.stopped = p.stopped || i == victim; !p.stopped {
				p.signal(unix.SIGCONT)
			}
		}
		if free {
			if victim >= 0 {
				c.counts["stopped"]++
			}
			return
		}
	}
}

func (c *chaos) locksAreFree() bool {
	for _, name := range []string{disk.FormatFile, disk.LockFile} {
		f, err := os.OpenFile(filepath.Join(c.dir, disk.NamespaceDir, name), os.O_RDWR, 0)
		if err != nil {
			c.t.Fatal(err)
		}
		err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		f.Close()
		if err != nil {
			return false
		}
	}
	return true
}

// resume continues the suspended children, whose leases may have expired.
func (c *chaos) resume() {
	for _, p := range c.alive {
		if p.stopped {
			p.stopped = false
			p.signal(unix.SIGCONT)
		}
	}
}

func (c *chaos) stepClock() {
	switch c.rng.IntN(4) {
	case 0:
		c.wall -= time.Hour
		c.counts["clock back"]++
	case 1:
		c.wall += time.Hour
		c.counts["clock forward"]++
	default: // a sleep longer than any lease
		c.wall += 2 * chaosLease
		c.boot += 2 * chaosLease
		c.counts["slept"]++
	}
	c.clock.step(c.t, c.wall, c.boot)
}

func TestChaos(t *testing.T) {
	t.Parallel()
	seed := testrun.Seed(t)
	dir := t.TempDir()
	c := &chaos{
		t: t, rng: rand.New(rand.NewPCG(seed, 1)), clock: steppedClock{file: filepath.Join(dir, "clock")}, counts: map[string]int{},
	}
	c.clock.step(t, 0, 0)
	c.s, c.dir = storetest.New(t, storetest.WithSeams(holdfast.Options{OnDeadOwner: holdfast.AutoRecover}, seam.Options{Clock: c.clock}))
	ctx := t.Context()
	var ids []string
	for i := range chaosMessages {
		m := queue.Message{ID: fmt.Sprintf("m%03d", i), Payload: []byte(`"x"`)}
		if i%2 == 0 {
			m.Key = fmt.Sprint("chat-", i%10)
		}
		if i%10 == 0 {
			m.NotBefore = c.clock.Now().Wall.Add(time.Minute)
		}
		mustEnqueue(t, c.s, chaosQueue, m)
		ids = append(ids, m.ID)
	}
	rounds := *chaosRounds
	if !testrun.Full() || testing.Short() || testrun.RaceDetector() {
		rounds = min(rounds, 15)
	}
	for range rounds {
		for len(c.alive) < chaosWorkers {
			c.start()
		}
		switch c.rng.IntN(5) {
		case 0:
			c.kill()
		case 1:
			c.stop()
		case 2:
			c.resume()
		default:
			c.stepClock()
		}
		for range 5 { // the workers get the lock between these reads
			st, err := c.s.Status(ctx, queue.StatusOptions{})
			mustDo(t, err)
			q := st.Queues[chaosQueue]
			if n := q.Counters; n.Enqueued+n.Reprocessed-n.Completed-n.Failed != q.Pending+q.Processing || q.Pending != q.Ready+q.Scheduled+q.Blocked {
				t.Fatalf("inconsistent snapshot: %+v", q)
			}
		}
	}
	c.end(ctx, ids)
}

func (c *chaos) end(ctx context.Context, ids []string) {
	t := c.t
	c.resume()
	c.wall, c.boot = c.wall+100*time.Hour, c.boot+100*time.Hour // past every delay and lease
	c.clock.step(t, c.wall, c.boot)
	for len(c.alive) < chaosWorkers {
		c.start()
	}
	final, err := c.s.Wait(ctx, queue.WaitOptions{Queues: []string{chaosQueue}})
	mustDo(t, err)
	for _, p := range c.alive {
		<-p.ready
		p.signal(unix.SIGTERM)
	}
	for _, p := range c.alive {
		if err := <-p.ended; err != nil {
			t.Errorf("stopping a worker: %v", err)
		}
	}
	n := final.Queues[chaosQueue].Counters
	t.Logf("%v; %+v", c.counts, n)
	if n.Enqueued != chaosMessages || n.Completed+n.Failed != chaosMessages || n.Damaged != 0 {
		t.Errorf("of %d messages: %+v", chaosMessages, n)
	}
	failed := map[string]bool{}
	page, err := c.s.List(ctx, "", queue.ListOptions{Namespace: new(""), Limit: 1000})
	mustDo(t, err)
	for _, e := range page.Entries {
		failed[e.ID] = true
	}
	settled := map[string]int{}
	lost := 0
	for _, line := range c.output {
		what, id, _ := strings.Cut(line, " ")
		switch {
		case what == string(worker.EventLost):
			lost++
			continue
		case (what == string(worker.EventFailed)) != failed[id]:
			t.Errorf("%s was reported as %s; listed as failed: %v", id, what, failed[id])
		}
		settled[id]++
	}
	for _, id := range ids {
		if settled[id] > 1 {
			t.Errorf("%s was settled %d times", id, settled[id])
		}
	}
	// A worker may be killed between a commit and printing it.
	if unreported := chaosMessages - len(settled); unreported > 3*c.counts["killed"] {
		t.Errorf("%d settlements were not reported", unreported)
	}
	t.Logf("%d claims were lost to others", lost)
}
