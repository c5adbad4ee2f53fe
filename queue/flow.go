package queue

// A Flow is a tree of messages in which each parent runs after its children.
//
// A waiting parent is pending, in the state Blocked. It does not hold up other
// messages of its key, so children may share that key. It becomes ready in the
// commit that ends its last child, and reads their results with Children.
//
// If a required child fails, expires or is cancelled, cleared, replaced or deleted with
// its queue, the parent fails in the same commit. The other children continue.
//
// Reprocessing a failed child makes a parent that has never been claimed wait
// for it again. A failed parent is reprocessed together with the last of its
// failed required children, unless one expired or was purged or cancelled, or its
// own ID or unique key is in use. Reprocessing the parent itself returns
// ErrWaiting while it has such a failed child. If one is gone for good, it
// returns ErrChildLost unless ReprocessOptions.WithoutChildren is set.
//
// A failed root keeps its unique key until it is cancelled or purged. Until
// then an enqueue with that key, or of a flow with the root's ID, returns a
// *FailedFlowError, because the healthy children would run a second time. If
// the root has [UniqueForever], Keep with its key returns the root instead.
//
// Cancelling a live or failed parent cancels its live descendants, also below a
// failed child. If a parent fails or is removed in any other way, its children
// continue.
//
// A flow has at most 5,000 messages and 16 levels; a larger one returns
// ErrTooLarge.
//
// A Flow is a [Change]: pass the root to [Store.Update], which adds the whole
// tree in one commit, or nothing. Applied.Flow lists each parent before its
// children, depth first. The errors are those of Store.Enqueue.
type Flow struct {
	// Queue is required for the root. Empty in a child: the queue of its parent.
	Queue string

	// Message.IfExists must be Refuse. The root may also use Keep: if it is a
	// duplicate, nothing is enqueued and the result lists only the kept message.
	Message Message

	Children []Flow

	// Optional lets the parent run however this message ends.
	Optional bool
}
