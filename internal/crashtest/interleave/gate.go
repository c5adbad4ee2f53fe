//go:build unix

package interleave

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// A Client is one process of a Play.
type Client struct {
	Index int
	FS    *faultfs.Wrapper // operations wait for the scheduler

	name string
	proc *simfs.Process

	mu      sync.Mutex
	stepped bool // scheduling has started
	dead    bool
	arrived int
	turns   []*turn // waiting operations
}

// opPause is a step without an operation.
const opPause fsguard.Op = "pause"

// A turn is an operation waiting for the scheduler.
type turn struct {
	op     fsguard.Op
	path   string
	n      int         // arrival order
	ready  func() bool // nil: always
	resume chan verdict
}

func (t *turn) String() string { return fmt.Sprintf("%s %s", t.op, t.path) }

// A verdict is the scheduler's decision on a turn.
type verdict int

const (
	passes   verdict = iota
	passLast         // run the operation, then die
	dies             // die without running it
)

func newClient(d *simfs.Disk, i int) *Client {
	c := &Client{Index: i, name: string(rune('a' + i)), proc: d.Process()}
	c.FS = faultfs.Wrap(&gateFS{c, c.proc}, faultfs.Plan{SplitWrites: true})
	return c
}

// Name is a, b, c….
func (c *Client) Name() string { return c.name }

// Dead reports whether the client was killed.
func (c *Client) Dead() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.dead
}

// Pause yields to the scheduler without performing an operation.
func (c *Client) Pause(what string) error {
	return c.pass(opPause, what, nil, func() error { return nil })
}

// pass waits for the scheduler and then calls do.
func (c *Client) pass(op fsguard.Op, path string, ready func() bool, do func() error) error {
	killed := &fsguard.Error{Op: op, Name: path, Err: simfs.ErrKilled}
	c.mu.Lock()
	if c.dead {
		c.mu.Unlock()
		return killed
	}
	if !c.stepped {
		c.mu.Unlock()
		return do()
	}
	c.arrived++
	t := &turn{op: op, path: path, n: c.arrived, ready: ready, resume: make(chan verdict)}
	c.turns = append(c.turns, t)
	c.mu.Unlock()
	switch <-t.resume {
	case dies:
		return killed
	case passLast:
		_ = do() // the client dies before seeing the result
		c.die()
		return killed
	}
	return do()
}

// waiting lists the waiting operations in a deterministic order.
func (c *Client) waiting() []*turn {
	c.mu.Lock()
	defer c.mu.Unlock()
	slices.SortFunc(c.turns, func(a, b *turn) int {
		if order := strings.Compare(a.String(), b.String()); order != 0 {
			return order
		}
		return a.n - b.n
	})
	return slices.Clone(c.turns)
}

// let unblocks t with the verdict v.
func (c *Client) let(t *turn, v verdict) {
	c.mu.Lock()
	c.turns = slices.DeleteFunc(c.turns, func(x *turn) bool { return x == t })
	c.mu.Unlock()
	t.resume <- v
}

// die kills the client and fails its waiting operations.
func (c *Client) die() {
	c.proc.Kill()
	c.mu.Lock()
	c.dead = true
	turns := c.turns
	c.turns = nil
	c.mu.Unlock()
	for _, t := range turns {
		t.resume <- dies
	}
}
