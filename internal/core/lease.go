package core

import (
	"cmp"
	"iter"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// Lease says who holds a claim and until when.
type Lease struct {
	Deadline     int64  `json:"deadline,omitzero"`
	BootID       string `json:"boot,omitzero"`
	BootDeadline int64  `json:"boot_deadline,omitzero"` // milliseconds since that boot
	RenewedAt    int64  `json:"at,omitzero"`            // when Deadline was computed, if there is no boot ID
	Holder       string `json:"holder,omitzero"`        // empty if the claim may outlive its process
	Label        string `json:"label,omitzero"`
	Progress     string `json:"progress,omitzero"` // JSON text
	Fence        uint64 `json:"fence"`
	ClaimedAt    int64  `json:"since,omitzero"`
	AdvancedAt   int64  `json:"advanced,omitzero"` // when the checkpoint or Progress last changed
}

// advancedAt returns the time of the claim, or of the last new checkpoint or
// progress since then.
func (l *Lease) advancedAt() int64 { return cmp.Or(l.AdvancedAt, l.ClaimedAt) }

// advanced returns a copy of l that records a new checkpoint or progress.
func (l Lease) advanced(now Instant) *Lease {
	l.AdvancedAt = now.Millis()
	return &l
}

func (tx *Tx) newLease(o queue.LoadOptions) *Lease {
	fence := tx.Fence()
	l := Lease{Label: o.Label, Fence: increment(fence, "the fence"), ClaimedAt: tx.Now.Millis()}
	set(tx, fenceKey, fence, l.Fence)
	if !o.WithoutHolder {
		var err error
		l.Holder, err = tx.Holder()
		abortIf(err)
	}
	return l.renewed(tx.Now, o.Lease)
}

// Fence returns the fence of the store's latest claim.
func (tx *Tx) Fence() uint64 {
	fence, _ := get[uint64](tx, fenceKey)
	return fence
}

// renewed returns a copy of l that ends after length.
func (l Lease) renewed(now Instant, length time.Duration) *Lease {
	l.Deadline = now.after(length)
	l.BootID = ""
	l.BootDeadline = 0
	l.RenewedAt = 0
	if l.Deadline != 0 || l.Holder != "" {
		l.BootID = now.BootID
	}
	if l.Deadline != 0 && l.BootID != "" {
		l.BootDeadline = (now.Boot + length + time.Millisecond - 1).Milliseconds()
	} else if l.Deadline != 0 {
		l.RenewedAt = now.Millis()
	}
	return &l
}

// Expired reports whether the lease has ended by time. The boot clock decides
// if both sides have one, because the wall clock can be set. A reboot ends every
// lease that has a boot ID.
func (l *Lease) Expired(now Instant) bool {
	if l.BootID == "" || now.BootID == "" {
		return l.Deadline != 0 && now.Millis() >= l.Deadline
	}
	return l.BootID != now.BootID || l.Deadline != 0 && now.Boot.Milliseconds() >= l.BootDeadline
}

// endedAt returns the time at which an expired lease ended, on today's wall clock.
func (l *Lease) endedAt(now Instant) int64 {
	if l.BootID == "" || now.BootID == "" {
		return l.Deadline
	}
	bootedAt := now.Millis() - now.Boot.Milliseconds()
	if l.BootID == now.BootID {
		return bootedAt + l.BootDeadline
	}
	return bootedAt
}

// leaseEnded returns why a lease may be reaped, or "" if it may not.
func (tx *Tx) leaseEnded(l *Lease) (queue.ReapCause, error) {
	expired := l.Expired(tx.Now)
	switch {
	case expired && l.Deadline != 0:
		return queue.ReapedByDeadline, nil
	case expired: // the holder ran before a reboot
		return queue.ReapedByWorkerDeath, nil
	}
	if dead, err := tx.holderDead(l.Holder); !dead || err != nil {
		return "", err
	}
	return queue.ReapedByWorkerDeath, nil
}

func (tx *Tx) holderDead(holder string) (bool, error) {
	if holder == "" || tx.Dead == nil {
		return false, nil
	}
	return tx.Dead(holder)
}

func (l *Lease) until() string {
	if l.Deadline == 0 {
		return "without a deadline"
	}
	return "until " + time.UnixMilli(l.Deadline).UTC().Format(time.RFC3339)
}

// sortKey groups leases by holder and boot, and sorts each group by deadline.
func (l *Lease) sortKey() string {
	deadline := number(cmp.Or(l.BootDeadline, l.Deadline))
	if l.Deadline == 0 {
		deadline = never
	}
	return l.Holder + "\t" + l.BootID + "\t" + deadline
}

// leaseGroup is the range of leaseIndex for one queue, holder and boot.
type leaseGroup struct{ prefix, queue, holder, boot string }

// leaseGroups yields the groups whose keys start with within. It reads one
// entry per group, and the loop body may write.
func (tx *Tx) leaseGroups(within string) iter.Seq[leaseGroup] {
	return func(yield func(leaseGroup) bool) {
		for from := within; ; {
			first := tx.entries(from, end(within), 1)
			if first == nil {
				return
			}
			key := first[0].key
			name, rest := splitKey(key)
			fields := strings.Split(rest, "\t")
			if len(fields) != 3 {
				abortIf(inconsistent("malformed index key %q", key))
			}
			g := leaseGroup{strings.TrimSuffix(key, fields[2]), name, fields[0], fields[1]}
			if !yield(g) {
				return
			}
			from = end(g.prefix)
		}
	}
}

// expiredEnd returns the key before which the leases of g have expired.
func (q *queueTx) expiredEnd(g leaseGroup) string {
	switch now := q.tx.Now; {
	case g.boot == "":
		return g.prefix + number(now.Millis()+1)
	case g.boot == now.BootID:
		return g.prefix + number(now.Boot.Milliseconds()+1)
	case now.BootID != "":
		return end(g.prefix)
	}
	// The group is sorted by a boot clock that this process cannot read.
	for key, id := range q.tx.scan(g.prefix, end(g.prefix)) {
		if _, m := q.resolve(indexEntry{key, id.(string)}); !m.Lease.Expired(q.tx.Now) {
			return key
		}
	}
	return end(g.prefix)
}

// Holders returns the holders that have a message in processing.
func (tx *Tx) Holders() map[string]bool {
	holders := map[string]bool{}
	for g := range tx.leaseGroups(leaseIndex + " ") {
		holders[g.holder] = true
	}
	return holders
}
