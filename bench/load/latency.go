//go:build unix

package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/peer"
)

// A start records that a handler received a payload.
type start struct {
	payload []byte
	at      time.Time
}

// latency sends messages on a fixed schedule to a worker on another handle. A
// message's latency runs from its scheduled arrival to the start of its handler.
// Each enqueue has its own goroutine, so a stalled queue cannot hold back the
// messages that would show the stall.
func (f *Fixture) latency(ctx context.Context, m measure.Meter, size Size) (sample measure.Sample, err error) {
	ctx, cancel := context.WithTimeout(ctx, size.Limit+deliveryTimeout)
	defer cancel()
	schedule := arrivals(f.w.Rate, size.Limit)
	starts := make(chan start, 2*len(schedule)) // with room for duplicates
	stop, err := f.q.(peer.Listener).Listen(ctx, f.w.workers(), func(p []byte) {
		select {
		case starts <- start{p, time.Now()}:
		case <-ctx.Done():
		}
	})
	if err != nil {
		return sample, err
	}
	defer func() {
		err = errors.Join(err, stop())
		for err == nil && len(starts) > 0 {
			err = f.ledger.Deliver((<-starts).payload) // reports the duplicate
		}
	}()

	// One untimed message shows that the worker is running.
	if _, err := f.send(ctx, []time.Duration{0}, starts); err != nil {
		return sample, err
	}
	if err := m.Start(); err != nil {
		return sample, err
	}
	latencies, err := f.send(ctx, schedule, starts)
	if err != nil {
		return sample, err
	}
	sample, err = m.Stop(len(schedule))
	if err != nil {
		return sample, err
	}
	sample.Latencies = latencies
	return sample, peer.AwaitEmpty(ctx, f.q)
}

// send enqueues one message at each offset from now and waits until all have
// started. It returns their latencies in the order of the schedule.
func (f *Fixture) send(ctx context.Context, schedule []time.Duration, starts <-chan start) ([]time.Duration, error) {
	payloads := f.newPayloads(len(schedule))
	index := make(map[string]int, len(payloads))
	for i, p := range payloads {
		index[string(p)] = i
	}
	var g errgroup.Group
	began := time.Now()
	for i, offset := range schedule {
		f.sleep(time.Until(began.Add(offset)))
		g.Go(func() error { return f.q.Enqueue(ctx, payloads[i]) })
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	latencies := make([]time.Duration, len(schedule))
	for left := len(schedule); left > 0; left-- {
		select {
		case s := <-starts:
			if err := f.ledger.Deliver(s.payload); err != nil {
				return nil, err
			}
			i := index[string(s.payload)]
			latencies[i] = s.at.Sub(began) - schedule[i]
		case <-ctx.Done():
			return nil, fmt.Errorf("%d of %d messages never started: %w", left, len(schedule), context.Cause(ctx))
		}
	}
	return latencies, nil
}

// arrivals returns the sorted times of rate messages per second during d, and
// of at least one. They are random, because evenly spaced arrivals could stay in
// phase with a worker's polling, and the same for every peer.
func arrivals(rate int, d time.Duration) []time.Duration {
	random := rand.New(rand.NewPCG(1, 1))
	times := make([]time.Duration, max(1, time.Duration(rate)*d/time.Second))
	for i := range times {
		times[i] = time.Duration(random.Float64() * float64(d))
	}
	slices.Sort(times)
	return times
}

// sleepPrecisely ends its sleep in a system call. time.Sleep can be a
// millisecond late, which is as long as the latencies being measured.
func sleepPrecisely(d time.Duration) {
	end := time.Now().Add(d)
	time.Sleep(d - 2*time.Millisecond)
	for left := time.Until(end); left > 0; left = time.Until(end) {
		timeout := unix.NsecToTimeval(left.Nanoseconds())
		unix.Select(0, nil, nil, nil, &timeout) // the loop resumes after EINTR
	}
}
