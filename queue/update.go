package queue

import (
	"fmt"
	"time"
)

// A Change is one step of an Update. A change that names a method behaves like
// it and returns the same errors, in an *UpdateError. A [Flow] is a change too.
// A pointer to a change means the same as the change. [Queue.Change] and
// [Queue.Flow] build changes from typed values.
//
// A change sees the effects of those before it, so an Update can claim a
// message that it has just enqueued.
//
// Update is also the way to ack, retry or purge many messages in one commit.
// One refused change rolls back all of them. For independent results, make
// concurrent calls instead: the file engine merges those into one commit too.
type Change interface{ change() Change }

type (
	// EnqueueChange is Store.Enqueue.
	EnqueueChange struct {
		Queue   string
		Message Message
	}
	// ClaimChange is Consumer.Claim.
	ClaimChange struct {
		Queue   string
		Options ClaimOptions
	}
	// LoadChange is Consumer.Load, except that a damaged payload is reported in
	// Applied.Claimed instead of as an error.
	LoadChange struct {
		Queue, ID string
		Options   LoadOptions
	}
	// CancelChange is Store.Cancel, except that a parent's descendants are
	// cancelled by the next Reap.
	CancelChange struct{ Ref Ref }
	// RunNowChange makes a live generation due now, or all of an ID if Ref names
	// none. It still waits for earlier messages of its key, its children and the
	// queue's limits. One that is already due is unchanged. Errors: ErrNotFound.
	RunNowChange struct{ Ref Ref }
	// ForgetChange ends the retention of a message now, and deletes it with its
	// outcome. A Ref without a generation selects the one that ended last. It
	// returns ErrNotFound for a message that is live, failed or not retained.
	ForgetChange struct{ Ref Ref }
	// FreeUniqueChange frees a unique key that a completed or failed message
	// holds, so that the work can be enqueued again. Unique is the text of
	// Message.Unique. The holder is not changed: a failed one stays failed, and can
	// be reprocessed unless another message has taken the key.
	//
	// Errors: ErrNotFound if the key is free; ErrDuplicate if the holder is pending
	// or processing, in which case only cancelling it frees the key.
	FreeUniqueChange struct{ Queue, Unique string }
	// AckChange is Consumer.Ack, with an optional result.
	AckChange struct {
		Receipt Receipt

		// Result is a JSON value of at most 16 KiB, stored in the same commit for
		// the message's [Outcome] and its parent. Empty: no result.
		Result []byte
	}
	// ReleaseChange is Consumer.Release.
	ReleaseChange struct {
		Receipt Receipt
		Options ReleaseOptions
	}
	// RetryChange is Consumer.Retry.
	RetryChange struct {
		Receipt Receipt
		Options RetryOptions
	}
	// ExtendChange is Consumer.Extend.
	ExtendChange struct {
		Receipt Receipt
		Lease   time.Duration

		// Progress is a JSON value of at most 1 KiB that reads show
		// until this attempt ends. Empty: keep the previous one.
		Progress []byte
	}
	// FailChange is Consumer.Fail.
	FailChange struct {
		Receipt Receipt
		Options FailOptions
	}
	// CheckpointChange is Consumer.SaveCheckpoint.
	CheckpointChange struct {
		Receipt    Receipt
		Checkpoint []byte
	}
	// ReapChange is Consumer.Reap with ReapOptions.Receipt.
	ReapChange struct {
		Receipt     Receipt
		MaxExpiries uint64 // as in ReapOptions
	}
	// ReprocessChange is Operator.Reprocess, with options.
	ReprocessChange struct {
		Ref     Ref
		Options ReprocessOptions
	}
	// PurgeChange is Operator.Purge, with options.
	PurgeChange struct {
		Ref     Ref
		Options PurgeOptions
	}
	// PauseChange is Operator.Pause. Together with a ReleaseChange, it returns a
	// message and keeps every consumer from claiming the next one.
	PauseChange struct {
		Queue   string
		Options PauseOptions
	}
	// CursorChange stores up to 1 KiB of text with a queue. A producer can use
	// it to commit its input offset together with the messages.
	CursorChange struct {
		Queue  string
		Cursor string
	}
)

func (c EnqueueChange) change() Change    { return c }
func (c Flow) change() Change             { return c }
func (c CancelChange) change() Change     { return c }
func (c RunNowChange) change() Change     { return c }
func (c ForgetChange) change() Change     { return c }
func (c ClaimChange) change() Change      { return c }
func (c LoadChange) change() Change       { return c }
func (c FreeUniqueChange) change() Change { return c }
func (c AckChange) change() Change        { return c }
func (c ReleaseChange) change() Change    { return c }
func (c RetryChange) change() Change      { return c }
func (c ExtendChange) change() Change     { return c }
func (c FailChange) change() Change       { return c }
func (c CheckpointChange) change() Change { return c }
func (c ReapChange) change() Change       { return c }
func (c ReprocessChange) change() Change  { return c }
func (c PurgeChange) change() Change      { return c }
func (c PauseChange) change() Change      { return c }
func (c CursorChange) change() Change     { return c }

// Applied is the result of one Change.
type Applied struct {
	Enqueued Enqueued
	Claimed  Claimed    // ClaimChange and LoadChange
	Returned Returned   // RetryChange and ReapChange; for a ReleaseChange, only Cancelled, Expired and FailedName
	Deadline time.Time  // ExtendChange; zero: no deadline
	Failed   string     // FailChange: the failed name
	Flow     []Enqueued // Flow: each parent before its children, depth first

	// Cancelling reports, for a CancelChange or ExtendChange, that the message is
	// cancelled but still processing.
	Cancelling bool
}

// An UpdateError identifies the change that made an Update fail. No change was
// applied.
type UpdateError struct {
	Index int // of the change
	Err   error
}

func (e *UpdateError) Error() string {
	return fmt.Sprintf("nothing was changed because change %d of the update was refused: %v", e.Index, e.Err)
}

func (e *UpdateError) Unwrap() error { return e.Err }
