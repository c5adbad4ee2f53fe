//go:build unix

package load

import (
	"context"
	"fmt"
	"maps"
	"time"

	"example.com/holdfast/bench/peer"
)

// Features names what the messages of an end-to-end workload use.
type Features string

const (
	Bare      Features = ""          // only a payload
	Retention Features = "retention" // kept for 24 hours after the ack
	Service   Features = "service"   // retention, a kind, a new unique key and a group
)

// Groups is the number of groups among which [Service] messages rotate.
const Groups = 50

// probes is roughly the number of unique keys that Check tries again.
const probes = 50

// Messages returns n messages, numbered from first.
func (f Features) Messages(first, n int) []peer.Message {
	messages := make([]peer.Message, n)
	for i := range messages {
		messages[i] = f.numbered(first + i)
	}
	return messages
}

func (f Features) numbered(n int) peer.Message { return f.message(n, payload(uint64(n))) }

// message returns message n, which has the payload p.
func (f Features) message(n int, p []byte) peer.Message {
	m := peer.Message{Payload: p}
	if f != Bare {
		m.Retention = 24 * time.Hour
	}
	if f == Service {
		m.Kind = peer.Kind
		m.Unique = fmt.Sprint("order-", n)
		m.Group = fmt.Sprint("tenant-", n%Groups)
	}
	return m
}

// Check returns an error unless the features took effect in q, a queue of p that
// has completed the first n messages and no others.
func (f Features) Check(ctx context.Context, p peer.Peer, q peer.Worker, n int) error {
	if f == Bare {
		return nil
	}
	retained, err := q.Retained(ctx)
	if err != nil {
		return err
	}
	if len(retained) != n {
		return fmt.Errorf("%d messages are retained, want %d", len(retained), n)
	}
	if f == Retention {
		return nil
	}
	got, want := map[string]int{}, map[string]int{}
	for i, m := range retained {
		if m.Kind != peer.Kind {
			return fmt.Errorf("a message has the kind %q, want %q", m.Kind, peer.Kind)
		}
		got[m.Group]++
		want[f.message(i, nil).Group]++
	}
	if !p.NoGroups && !maps.Equal(got, want) {
		return fmt.Errorf("the messages by group are %v, want %v", got, want)
	}
	for i := n - 1; i >= 0; i -= max(n/probes, 1) {
		m := f.numbered(i)
		added, err := q.Send(ctx, m)
		if err != nil {
			return err
		}
		if added {
			return fmt.Errorf("the unique key %q is not held", m.Unique)
		}
	}
	return nil
}
