//go:build linux

package powercut

import (
	"fmt"
	"hash/crc32"
	"maps"
	"strings"

	"example.com/holdfast/queue"
)

// An engine is a queue under test, bound to one mounted filesystem.
type engine interface {
	// apply performs o. A nil error acknowledges that o is durable.
	apply(o op) error

	// recover opens the queue after a power cut, creating it if necessary, and
	// reports whether it existed.
	recover() (existed bool, err error)

	// read checks the queue's integrity and every payload, and returns the
	// state of each message.
	read() (map[string]queue.State, error)

	close()
}

// An op is one atomic step of the workload.
type op struct {
	verb string
	ids  []string
}

func do(verb string, ids ...string) op { return op{verb, ids} }

const (
	creation   = "creation"
	transition = "transitions"
	collection = "collection"
	recovery   = "recovery" // after a process was killed
	reboot     = "reboot"   // recovery after a power cut
)

var phases = []string{creation, transition, collection, recovery, reboot}

func (o op) phase() string {
	switch o.verb {
	case "create":
		return creation
	case "collect":
		return collection
	case "crash":
		return recovery
	case "reboot":
		return reboot
	}
	return transition
}

// workload creates a queue and runs through the message life cycle several
// times. Each round leaves one ready and one processing message, which later
// collections must keep.
func workload(rounds int) []op {
	ops := []op{do("create")}
	for n := range rounds {
		a, b, c, d := fmt.Sprint("a", n), fmt.Sprint("b", n), fmt.Sprint("c", n), fmt.Sprint("d", n)
		ops = append(ops,
			do("enqueue", a), do("enqueue", b, c), do("claim", a, b, c),
			do("ack", a), do("fail", b), do("retry", c),
			do("crash", d), // a process enqueues d and is killed; another recovers
			do("claim", d), do("purge", b), do("collect"))
	}
	return ops
}

// backlog enqueues enough messages that v2 moves some out of state.json into a
// segment, and then claims one from the middle.
func backlog() []op {
	ids := make([]string, 520)
	for i := range ids {
		ids[i] = fmt.Sprint("m", i)
	}
	return []op{do("enqueue", ids...), do("claim", ids[len(ids)/2])}
}

// payload returns the payload of a message. Most fit in an f2fs inode; those of
// b and d messages take several data blocks.
func payload(id string) string {
	n := 8
	if id[0] == 'b' || id[0] == 'd' {
		n = 1200
	}
	return `"` + strings.Repeat(fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(id))), n) + `"`
}

// A model is the expected content of a queue.
type model struct {
	exists   bool
	messages map[string]queue.State
}

func (m model) equal(other model) bool {
	return m.exists == other.exists && maps.Equal(m.messages, other.messages)
}

// stateAfter maps a verb to the state of its messages. Other verbs delete them.
var stateAfter = map[string]queue.State{
	"enqueue": queue.Ready, "crash": queue.Ready, "retry": queue.Ready,
	"claim": queue.Processing, "fail": queue.Failed,
}

func (m model) after(o op) model {
	next := model{exists: true, messages: map[string]queue.State{}}
	maps.Copy(next.messages, m.messages)
	for _, id := range o.ids {
		if state, ok := stateAfter[o.verb]; ok {
			next.messages[id] = state
		} else {
			delete(next.messages, id)
		}
	}
	return next
}
