//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	_ "github.com/ncruces/go-sqlite3/driver" // for sqlite:PATH
	"golang.org/x/sys/unix"

	"example.com/holdfast/bench/measure"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

const queueName = "jobs"

// An email is the payload of a message.
type email struct {
	To  string    `json:"to"`
	Due time.Time `json:"due"` // the start of the enqueue, plus the delay
}

func (c config) payload() []byte {
	return fmt.Appendf(nil, `{"to":"someone@example.com","due":%q}`, time.Now().Add(c.delay).Format(time.RFC3339Nano))
}

// The environment of a worker process: its store, and how long its handler runs.
const (
	childEnv   = "HOLDFAST_FLEET_STORE"
	handlerEnv = "HOLDFAST_FLEET_HANDLER"
)

// check ends the program if a worker has failed before it was told to stop.
func check(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

// work runs a worker with default options on a new handle. For each message it
// writes a line to latencies: the time until its handler started.
func (c config) work(ctx context.Context, url string, latencies io.Writer) error {
	store, err := storeurl.Open(ctx, url, nil)
	if err != nil {
		return err
	}
	defer store.Close()
	return worker.Run(ctx, queue.New[email](store, queueName), func(_ context.Context, job *worker.Job[email]) error {
		_, err := fmt.Fprintln(latencies, time.Since(job.Value.Due))
		time.Sleep(c.handler)
		return err
	}, worker.Options{Logger: slog.New(slog.DiscardHandler)})
}

// runChild works until its standard input ends.
func runChild(url string) error {
	handler, err := time.ParseDuration(os.Getenv(handlerEnv))
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		_, _ = io.Copy(io.Discard, os.Stdin) // an error also means that the parent is gone
	}()
	return config{handler: handler}.work(ctx, url, os.Stdout)
}

func (c config) newFleet(name string, workers int, producer queue.Store) *fleet {
	return &fleet{
		name: name, workers: workers,
		enqueue: func(ctx context.Context) error {
			_, err := producer.Enqueue(ctx, queueName, queue.Message{Payload: c.payload(), Delay: c.delay})
			return err
		},
		drained: func(ctx context.Context) error {
			_, err := producer.Wait(ctx, queue.WaitOptions{})
			return err
		},
	}
}

func (c config) startFile(ctx context.Context, n int) (*fleet, error) {
	return c.startProcesses(ctx, "File", filepath.Join(c.dir, fmt.Sprint("file-", n)), n)
}

func (c config) startSQLite(ctx context.Context, n int) (*fleet, error) {
	return c.startProcesses(ctx, "SQLite", "sqlite:"+filepath.Join(c.dir, fmt.Sprint("sqlite-", n)), n)
}

// startProcesses starts n worker processes. The usage is their total CPU time.
func (c config) startProcesses(ctx context.Context, name, url string, n int) (*fleet, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	latencies, err := os.OpenFile(filepath.Join(c.dir, fmt.Sprint(name, n, ".txt")), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer latencies.Close()
	producer, err := storeurl.Create(ctx, url, nil)
	if err != nil {
		return nil, err
	}
	var children []*exec.Cmd
	f := c.newFleet(name, n, producer)
	f.latencyFile = latencies.Name()
	f.close = func() {
		for _, child := range children {
			_ = child.Process.Kill() // the store is deleted next
			_ = child.Wait()
		}
		producer.Close()
	}
	f.usage = func() (total usage, _ error) {
		for _, child := range children {
			cpu, err := cpuSeconds(child.Process.Pid)
			if err != nil {
				return total, err
			}
			total.cpu += cpu
		}
		return total, nil
	}
	for range n {
		child := exec.Command(self)
		child.Env = append(os.Environ(), childEnv+"="+url, handlerEnv+"="+c.handler.String())
		child.Stdout = latencies
		child.Stderr = os.Stderr
		if _, err = child.StdinPipe(); err == nil {
			err = child.Start()
		}
		if err != nil {
			f.close()
			return nil, err
		}
		children = append(children, child)
	}
	return f, nil
}

// medianLatency returns the median of the last n lines that workers have written.
func medianLatency(path string, n int) (time.Duration, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	lines := strings.Fields(string(text))
	if len(lines) < n {
		return 0, fmt.Errorf("the workers reported %d of %d messages", len(lines), n)
	}
	latencies := make([]time.Duration, n)
	for i, line := range lines[len(lines)-n:] {
		latencies[i], err = time.ParseDuration(line)
		if err != nil {
			return 0, err
		}
	}
	return measure.Percentile(latencies, 50), nil
}

// cpuSeconds returns the CPU time of a process. It reads the clock that
// clock_getcpuclockid(3) names, because /proc counts in steps of 10 ms.
func cpuSeconds(pid int) (float64, error) {
	const schedClock = 2
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|schedClock), &t)
	return time.Duration(t.Nano()).Seconds(), err
}
