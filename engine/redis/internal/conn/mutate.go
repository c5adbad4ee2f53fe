package conn

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/valkey-io/valkey-go"

	"example.com/holdfast/queue"
)

// retention is how long after it was sent a mutation can run or be resolved.
const retention = 15 * time.Minute

// An operation identifies one attempt of a mutation. Like a slot of an NFSv4.1
// session (RFC 8881, 2.10.6), a lane carries one operation at a time, so the
// server stores one reply per concurrent caller whatever the rate of calls.
type operation struct {
	lane     string
	sequence int64
	expires  int64 // Unix milliseconds on the server's clock
}

const tokenFormat = "%d.%d.%s"

func (op operation) token() string { return fmt.Sprintf(tokenFormat, op.sequence, op.expires, op.lane) }

func (c *Conn) takeLane() operation {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.idle) == 0 {
		return operation{lane: rand.Text()}
	}
	op := c.idle[len(c.idle)-1]
	c.idle = c.idle[:len(c.idle)-1]
	return op
}

func (c *Conn) freeLane(op operation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idle = append(c.idle, op)
}

// A Doubt is the Err of an UncertainError from Mutate. It does not wrap its cause,
// whose sentinel would promise that nothing changed.
type Doubt struct{ Cause error }

func (d *Doubt) Error() string { return d.Cause.Error() }

// Mutate runs a script at most once and returns its reply when the configured
// replicas have it. After a lost reply it resolves the attempt before it makes
// another. If that fails too, it returns a *queue.UncertainError without results.
// Cancelling ctx stops the retries but not an exchange in progress.
func (c *Conn) Mutate(ctx context.Context, call Call) (reply valkey.ValkeyMessage, err error) {
	defer c.beginChange()()
	op := c.takeLane()
	m := modeRun
	if c.config.Replicas > 0 && !call.Poll {
		m = modeRecord
	}
	inDoubt := false
	err = c.retry(ctx, func(s *session) (err error) {
		if inDoubt {
			reply, err = c.resolve(ctx, s, call, op)
			if err != nil || !reply.IsNil() {
				return err
			}
			inDoubt = false
		}
		// While a replica is missing, fail before changing anything. Otherwise
		// workers would use up attempts on claims that they never receive.
		if !s.replicated.Load() {
			if err := c.barrier(ctx, s, call); err != nil {
				return err
			}
		}
		op.sequence++
		op.expires = max(op.expires, time.Now().Add(retention).UnixMilli()+s.clockOffset)
		reply, err = c.eval(context.Background(), s, call, m, op)
		inDoubt = code(err) == "" || code(err) == "WRITTEN" // other error replies precede any write
		if err != nil {
			return err
		}
		return c.confirm(context.Background(), s)
	})
	if err != nil && inDoubt {
		// The lane is not reused, so its record stays for Resolve.
		return valkey.ValkeyMessage{}, &queue.UncertainError{Commit: op.token(), Err: &Doubt{err}}
	}
	c.freeLane(op)
	return reply, err
}

// Resolve reports whether the mutation with the given UncertainError.Commit took
// effect, and returns its reply if so. If not, it never will.
func (c *Conn) Resolve(ctx context.Context, call Call, token string) (reply valkey.ValkeyMessage, committed bool, err error) {
	var op operation
	if _, err := fmt.Sscanf(token, tokenFormat, &op.sequence, &op.expires, &op.lane); err != nil {
		return reply, false, fmt.Errorf("commit %q is not from a Redis store: %w", token, queue.ErrInvalid)
	}
	err = c.retry(ctx, func(s *session) (err error) {
		reply, err = c.resolve(ctx, s, call, op)
		return err
	})
	return reply, err == nil && !reply.IsNil(), err
}

// resolve returns the stored reply of op, or cancels op and returns a nil reply.
func (c *Conn) resolve(ctx context.Context, s *session, call Call, op operation) (valkey.ValkeyMessage, error) {
	reply, err := c.eval(ctx, s, call, modeResolve, op)
	if code(err) == "EXPIRED" {
		return reply, fmt.Errorf("the commit is more than %v old: %w", retention, queue.ErrUnresolved)
	}
	if err != nil {
		return reply, err
	}
	return reply, c.confirm(ctx, s)
}
