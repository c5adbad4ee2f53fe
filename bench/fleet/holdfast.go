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
	"time"

	_ "github.com/ncruces/go-sqlite3/driver" // for sqlite:PATH
	"golang.org/x/sys/unix"

	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
)

const queueName = "jobs"

var payload = []byte(`{"to":"someone@example.com"}`)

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

// work runs a worker with default options on a new handle.
func (c config) work(ctx context.Context, url string) error {
	store, err := storeurl.Open(ctx, url, nil)
	if err != nil {
		return err
	}
	defer store.Close()
	return worker.Run(ctx, queue.New[any](store, queueName), func(context.Context, *worker.Job[any]) error {
		time.Sleep(c.handler)
		return nil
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
	return config{handler: handler}.work(ctx, url)
}

func (c config) newFleet(name string, workers int, producer queue.Store) *fleet {
	return &fleet{
		name: name, workers: workers,
		enqueue: func(ctx context.Context) error {
			_, err := producer.Enqueue(ctx, queueName, queue.Message{Payload: payload, Delay: c.delay})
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
	producer, err := storeurl.Create(ctx, url, nil)
	if err != nil {
		return nil, err
	}
	var children []*exec.Cmd
	f := c.newFleet(name, n, producer)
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

// cpuSeconds returns the CPU time of a process. It reads the clock that
// clock_getcpuclockid(3) names, because /proc counts in steps of 10 ms.
func cpuSeconds(pid int) (float64, error) {
	const schedClock = 2
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|schedClock), &t)
	return time.Duration(t.Nano()).Seconds(), err
}
