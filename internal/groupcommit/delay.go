package groupcommit

import (
	"runtime"
	"time"
)

// delay is the batching delay. The callers of one batch usually call again a
// moment later. Starting the next batch without them would split the callers
// into two groups that alternate, which doubles the number of fsyncs.
//
// A lone caller never waits. If the callers do not come back, the delay is
// skipped for exponentially more batches.
type delay struct {
	idle time.Duration // give up if nobody arrives for this long

	served   int       // calls in the last batch
	expected int       // those plus the calls that were waiting; 0 if fewer than two
	at       time.Time // when the last batch ended
	skip     int       // batches left to start without a delay
	backoff  int       // the last value given to skip
}

const (
	defaultIdle = 100 * time.Microsecond
	maxIdles    = 10 // the whole delay is at most this many times idle
	maxBackoff  = 64
)

// record notes the end of a batch, after its callers have been woken. waiting is
// the number of calls that were queued before that.
func (d *delay) record(served, waiting int) {
	d.served = served
	d.expected = min(served+waiting, MaxCalls)
	d.at = time.Now()
	if d.expected < 2 {
		d.expected = 0
	}
}

// wait returns when the expected callers are back or the delay is over, and
// reports whether it waited. It yields instead of sleeping, because a timer
// fires later than the callers return.
func (d *delay) wait(state func() State) bool {
	first := state().Waiting
	if d.idle < 0 || first >= d.expected {
		return false
	}
	if d.skip > 0 {
		d.skip--
		return false
	}
	quiet, end := d.at.Add(d.idle), d.at.Add(maxIdles*d.idle)
	if time.Now().After(quiet) {
		return false
	}
	// Also limit the yields: in testing/synctest, time stands still meanwhile.
	waiting := first
	for yields := d.idle / (20 * time.Nanosecond); yields >= 0; yields-- {
		runtime.Gosched()
		s := state()
		now := time.Now()
		if s.Waiting > waiting {
			waiting = s.Waiting
			quiet = now.Add(d.idle)
		}
		if waiting >= d.expected || s.Closed || now.After(quiet) || now.After(end) {
			break
		}
	}
	d.backoff = min(2*d.backoff+1, maxBackoff)
	if waiting >= d.expected || 2*(waiting-first) >= d.served {
		d.backoff = 0
	}
	d.skip = d.backoff
	return true
}
