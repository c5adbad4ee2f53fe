package core

import (
	"fmt"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// Refusals returns the constructors of the errors that transitions return. A
// state machine on a server reports a name and arguments, so that its errors
// are the same.
func Refusals() map[string]any {
	return map[string]any{
		"duplicate":         duplicate,
		"notFound":          notFound,
		"notLive":           notLive,
		"notRetained":       notRetained,
		"messageLeased":     messageLeased,
		"keyBusy":           keyBusy,
		"otherStore":        otherStore,
		"failedExists":      failedExists,
		"notFailed":         notFailed,
		"failedAgain":       failedAgain,
		"inFlight":          inFlight,
		"exhausted":         exhausted,
		"stale":             stale,
		"gone":              gone,
		"updateRefused":     updateRefused,
		"batchRefused":      batchRefused,
		"uniqueHeld":        uniqueHeld,
		"uniqueCompleted":   uniqueCompleted,
		"uniqueFailed":      uniqueFailed,
		"uniqueLive":        uniqueLive,
		"uniqueFree":        uniqueFree,
		"childrenLive":      childrenLive,
		"childrenFailed":    childrenFailed,
		"childLost":         childLost,
		"doubtful":          doubtful,
		"flowFailed":        flowFailed,
		"queueFull":         queueFull,
		"tooLate":           tooLate,
		"mixedCheckpoint":   mixedCheckpoint,
		"migrated":          migrated,
		"cannotMigrate":     cannotMigrate,
		"tooManyPeriodic":   tooManyPeriodic,
		"unfinishedRemoval": unfinishedRemoval,
		"tickPending":       func() error { return tickPending{} },
		"latePending":       func() error { return latePending{} },
		"removalPending":    func(name string) error { return removalPending{name} },
	}
}

func duplicate(name, id, state string) error {
	return fmt.Errorf("%s/%s is already %s: %w", name, id, state, queue.ErrDuplicate)
}

func uniqueHeld(name, id string) error {
	return fmt.Errorf("%s/%s already has that unique key: %w", name, id, queue.ErrDuplicate)
}

func uniqueCompleted(name, id string, until int64) error {
	return fmt.Errorf("%s/%s has completed with that unique key, and keeps it until %s: %w", name, id, timeText(until), queue.ErrDuplicate)
}

func uniqueFailed(name, id string) error {
	return fmt.Errorf("%s/%s has failed and keeps that unique key; reprocess or purge it, or free the key: %w", name, id, queue.ErrDuplicate)
}

func uniqueLive(name, id string) error {
	return fmt.Errorf("%s/%s is pending or processing with that unique key; cancel it, or wait until it has ended: %w", name, id, queue.ErrDuplicate)
}

func uniqueFree(name string) error {
	return fmt.Errorf("queue %s: %w holds that unique key", name, queue.ErrNotFound)
}

func childrenLive(name, id string, n int) error {
	return fmt.Errorf("%s/%s: %w (%d unfinished)", name, id, queue.ErrWaiting, n)
}

func childrenFailed(name, id string, n int) error {
	return fmt.Errorf("%s/%s: %w (%d failed); reprocess or purge them first", name, id, queue.ErrWaiting, n)
}

func childLost(name, id string) error {
	return fmt.Errorf("%s/%s: %w", name, id, queue.ErrChildLost)
}

func doubtful(name, id string) error {
	return fmt.Errorf("%s/%s: %w", name, id, queue.ErrDoubtful)
}

func flowFailed(root queue.Ref, namespace, failedName string) error {
	return &queue.FailedFlowError{Root: root, Namespace: namespace, FailedName: failedName}
}

// useFollowUps is the remedy for jobs that enqueue into a full queue. Waiting
// does not help them if they are what fills it.
const useFollowUps = "in a job, add follow-ups, which are exempt " +
	"(enqueue --follow-up in a script, OnAck in Go, followUp in Node, follow_ups in an HTTP ack)"

func queueFull(name string, limit int64) error {
	return fmt.Errorf("queue %s allows %d pending messages; try again later, enqueue fewer at once or raise the limit; %s: %w",
		name, limit, useFollowUps, queue.ErrQueueFull)
}

func tooLate(name, id string, notAfter int64) error {
	return fmt.Errorf("%s/%s expired at %s: %w", name, id, timeText(notAfter), queue.ErrNotFound)
}

func mixedCheckpoint() error {
	const reason = "cannot hold both steps and a value of the job's own; use only one, or return the value from a step"
	return &queue.FieldError{Field: "Checkpoint", Reason: reason, Err: queue.ErrInvalidPayload}
}

func migrated(name, id string) error {
	return fmt.Errorf("%s/%s: %w; call Migrate again to read the new one", name, id, queue.ErrMigrated)
}

func cannotMigrate(name, id, damage string) error {
	return fmt.Errorf("cannot migrate %s/%s: %w (%s); the message is still claimed, so ack or fail it", name, id, queue.ErrDamaged, damage)
}

func tooManyPeriodic(name string) error {
	return fmt.Errorf("queue %s has %d periodic messages; delete one or use another queue: %w", name, rules.MaxPeriodic, queue.ErrTooLarge)
}

func unfinishedRemoval(name string) error {
	return fmt.Errorf("clearing queue %s was interrupted; reap the store to finish it: %w", name, queue.ErrNeedsOperator)
}

func notFound(name, id string) error {
	return fmt.Errorf("%s/%s: %w", name, id, queue.ErrNotFound)
}

func notLive(name, id string) error {
	return fmt.Errorf("%w is pending or processing", notFound(name, id))
}

func notRetained(name, id string) error {
	return fmt.Errorf("%w; %s", notFound(name, id), noRetention(name))
}

func noRetention(name string) string {
	return fmt.Sprintf("queue %s does not retain completed or cancelled messages; to keep them from now on, "+
		"give it a retention (holdfast set --queue %[1]s retention=24h)", name)
}

func messageLeased(name, id string, attempt uint64, l *Lease) error {
	label := ""
	if l.Label != "" {
		label = fmt.Sprintf(", label %q", l.Label)
	}
	return fmt.Errorf("%s/%s is processing %s (attempt %d%s): %w", name, id, l.until(), attempt, label, queue.ErrLeased)
}

func keyBusy(name, id, key string) error {
	return fmt.Errorf("%s/%s is blocked because another message with key %q is processing: %w", name, id, key, queue.ErrLeased)
}

func otherStore(r queue.Receipt, store string) error {
	return fmt.Errorf("receipt %s is for store %s, but this is store %s: %w", r, r.Store, store, queue.ErrInvalidReceipt)
}

func failedExists(failedName, name, id string) error {
	return fmt.Errorf("the name %q is taken by %s/%s: %w", failedName, name, id, queue.ErrFailedExists)
}

func notFailed(name, id string) error {
	return fmt.Errorf("%s/%s: %w", name, id, queue.ErrNotFailed)
}

func failedAgain(name, id string) error {
	return fmt.Errorf("%s/%s has failed again since it was selected: %w", name, id, queue.ErrNotFailed)
}

func inFlight(name, id string) error {
	return fmt.Errorf("%s/%s: %w", name, id, queue.ErrInFlight)
}

func exhausted(what string, n uint64) error {
	return fmt.Errorf("%s has reached its limit of %d: %w", what, n, queue.ErrFull)
}

func stale(r queue.Receipt, current uint64, reason string) error {
	return &queue.LostError{Queue: r.Queue, ID: r.ID, Attempt: r.Attempt, Current: current, Reason: reason, Err: queue.ErrStale}
}

func gone(r queue.Receipt, reason string) error {
	return &queue.LostError{Queue: r.Queue, ID: r.ID, Attempt: r.Attempt, Reason: reason, Err: queue.ErrGone}
}

func updateRefused(index int, err error) error { return &queue.UpdateError{Index: index, Err: err} }

func batchRefused(refused []queue.Refusal) error { return &queue.BatchError{Refused: refused} }
