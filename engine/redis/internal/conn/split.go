package conn

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"example.com/holdfast/queue"
)

// A cluster moves a slot key by key. While its primary knows of that migration, it
// refuses scripts with TRYAGAIN or ASK. But a promoted replica may not know of it,
// and an operator can abort it. The primary then runs scripts although some keys
// are on another node, and the store would look damaged or absent. So a script that
// misses a key starts only after every other shard has shown that it has none.

// surveyInterval is how long a session keeps the result of asking the other shards.
const surveyInterval = time.Second

// splitState is what a session knows about the keys of its slot on other nodes.
type splitState struct {
	loss atomic.Pointer[loss] // the last that a survey has confirmed

	mu    sync.Mutex
	found *migration // by the last survey; nil: none
	until time.Time
}

// A loss says that only some of the permanent keys exist on any node.
type loss struct {
	present int
	until   time.Time
}

// required returns how many of a call's permanent keys its script must find.
func (st *splitState) required(call Call) int {
	if l := st.loss.Load(); l != nil && time.Now().Before(l.until) {
		return min(l.present, call.Permanent)
	}
	return call.Permanent
}

// A migration is an unfinished move of the store's slot. It is the cause of
// queue.ErrUnavailable, and implements core.RemedyError.
type migration struct {
	slot         int64
	owner, other node
	evidence     string
}

func (m *migration) Error() string { return m.evidence + "; " + m.Remedy() }

func (m *migration) Remedy() string {
	return fmt.Sprintf(`unless the migration is still running, finish it with both nodes up: `+
		`send "CLUSTER SETSLOT %[1]d NODE %[2]s" and "CLUSTER SETSLOT %[1]d IMPORTING %[2]s" to %[5]s `+
		`and "CLUSTER SETSLOT %[1]d MIGRATING %[4]s" to %[3]s, `+
		`MIGRATE the keys that "CLUSTER GETKEYSINSLOT %[1]d 1000" lists on %[3]s until none is left, `+
		`then send "CLUSTER SETSLOT %[1]d NODE %[4]s" to %[5]s and to %[3]s; `+
		`only if %[5]s is lost for good, send "CLUSTER FORGET %[4]s" to every other node, assign its slots again, `+
		`and then run holdfast salvage (see docs/reference/redis-maintenance.md)`,
		m.slot, m.owner.id, m.owner.addr, m.other.id, m.other.addr)
}

// A splitError explains a reply that refused a script. It wraps the reply, whose
// code shows that the script did not start.
type splitError struct {
	migration *migration
	reply     error
}

func (e *splitError) Error() string { return e.migration.Error() }
func (e *splitError) Unwrap() error { return e.reply }

// confirmLoss follows the reply INCOMPLETE. If no other node can have the missing
// keys, it returns how many permanent keys exist. Its errors wrap the reply.
func (c *Conn) confirmLoss(ctx context.Context, s *session, call Call, reply error) (present int, _ error) {
	m, err := c.findMigration(ctx, s)
	if m != nil {
		return 0, &splitError{m, reply}
	}
	if err != nil {
		return 0, surveyError(s, reply, err)
	}
	// Count only now, because the keys may have returned during the survey.
	n, err := s.do(ctx, append([]string{"EXISTS"}, call.Keys[:call.Permanent]...)...).ToInt64()
	if err != nil {
		return 0, surveyError(s, reply, err)
	}
	// A salvage makes many calls, which must not each ask all shards. If there are
	// no keys at all, the store may be created next.
	if n > 0 {
		s.split.loss.Store(&loss{int(n), time.Now().Add(surveyInterval)})
	}
	return int(n), nil
}

func surveyError(s *session, reply, err error) error {
	const format = "%w on %s, and the cluster cannot be asked whether an unfinished slot migration has moved them: %v"
	if !transient(err) {
		return fmt.Errorf(format+"; every node needs the ACL rule in docs/reference/redis.md: %w", reply, s.addr, err, queue.ErrDenied)
	}
	return fmt.Errorf(format, reply, s.addr, err)
}

// explainMigration adds the details and the remedy to a refusal that an unfinished
// migration has caused. It returns any other error, including nil, unchanged.
func (c *Conn) explainMigration(ctx context.Context, s *session, reply error) error {
	switch code(reply) {
	case "TRYAGAIN", "ASK":
		if m, _ := c.findMigration(ctx, s); m != nil { // the reply alone proves a migration
			return &splitError{m, reply}
		}
		return fmt.Errorf("the migration of the store's cluster slot is unfinished (%w); see docs/reference/redis-maintenance.md", reply)
	case "CLUSTERDOWN":
		// The node that has failed may be the target of a migration.
		if m := c.announcedMigration(ctx, s); m != nil {
			return &splitError{m, reply}
		}
	}
	return reply
}

// findMigration returns the migration that may have split the slot, or nil if the
// primary has all its keys. A migration may be up to surveyInterval old, but nil is
// always the result of a new survey.
func (c *Conn) findMigration(ctx context.Context, s *session) (_ *migration, err error) {
	st := &s.split
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.found == nil || time.Now().After(st.until) {
		st.found, err = c.survey(ctx, s)
		st.until = time.Now().Add(surveyInterval)
	}
	return st.found, err
}
