//go:build unix

package verify

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// Payload is the location of one message's payload.
type Payload struct {
	disk.Ref
	Queue, ID string
}

// Path returns the path of the payload's file within the namespace.
func (p Payload) Path() string {
	return disk.ObjectsDir + "/" + p.Object.String() + "/" + disk.PayloadFile
}

// Read is like disk.PayloadReader.Read, but also treats invalid JSON as damage.
func (p Payload) Read(r *disk.PayloadReader) (data []byte, damage string, err error) {
	data, damage, err = r.Read(&p.Ref)
	if err != nil || damage != "" {
		return nil, damage, err
	}
	// Apply no size or depth limit: the producer may have had higher ones.
	if err := rules.CheckPayload(data, len(data), len(data)); err != nil {
		return nil, err.Error(), nil
	}
	return data, "", nil
}

// largePayload is the size above which only one payload at a time is in memory.
const largePayload = 1 << 20

// checker holds what the goroutines of checkPayloads share.
type checker struct {
	objects  fsguard.Dir
	progress func(done, total int64)
	total    int64
	large    sync.Mutex // held while a large payload is read

	mu     sync.Mutex // guards the fields below, and calls of progress
	done   int64
	faults []Fault
}

// checkPayloads reads every payload and returns the faults, sorted by message.
func checkPayloads(ctx context.Context, objects fsguard.Dir, inv *inventory, o Options) ([]Fault, error) {
	c := &checker{objects: objects, progress: o.Progress, total: inv.Report.PayloadBytes}
	workers := cmp.Or(o.Workers, min(runtime.GOMAXPROCS(0), defaultWorkers))
	if c.total < largePayload {
		workers = 1 // a small store does not need the extra descriptors
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(workers)
	for _, list := range inv.Payloads {
		group.Go(func() error { return c.checkObject(ctx, list) })
	}
	err := group.Wait()
	slices.SortFunc(c.faults, func(a, b Fault) int {
		return cmp.Or(cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.ID, b.ID), cmp.Compare(a.File, b.File))
	})
	return c.faults, err
}

func (c *checker) checkObject(ctx context.Context, list []Payload) error {
	reader := &disk.PayloadReader{Objects: c.objects}
	defer reader.Close()
	for _, p := range list {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := c.check(reader, p); err != nil {
			return err
		}
	}
	return nil
}

func (c *checker) check(reader *disk.PayloadReader, p Payload) error {
	if p.Size > largePayload {
		c.large.Lock()
		defer c.large.Unlock()
	}
	_, damage, err := p.Read(reader)
	if errors.Is(err, queue.ErrUnsafe) {
		damage = err.Error()
	} else if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if damage != "" {
		c.faults = append(c.faults, Fault{Code: "payload", File: p.Path(), Queue: p.Queue, ID: p.ID, Reason: damage})
	}
	c.done += p.Size
	if c.progress != nil {
		c.progress(c.done, c.total)
	}
	return nil
}
