//go:build unix

package api

import (
	"slices"

	"example.com/holdfast/internal/ops"
)

// routes lists the API endpoints. Read-only clients may call every GET, so a GET
// must not change the store.
var routes = []route{
	post("/v1/enqueue", oneBody, "Add one message. It is durable when the response arrives.", enqueue),
	post("/v1/enqueue-batch", batchBody, "Add several messages in one commit. If one is refused, none is added.", enqueueBatch),
	post("/v1/enqueue-flow", batchBody, "Add a tree of messages in one commit. Each parent runs after its children.", enqueueFlow),
	post("/v1/free-unique", oneBody, "Free a unique key that a completed or failed message holds, so that the work can be enqueued again.", freeUnique),

	post("/v1/claim", smallBody, "Reap the queue's expired leases, then lease ready messages by priority, their group's turn and age.", claim),
	post("/v1/wait-due", oneBody, "Wait until some of the queues have a message to claim, and name those. It neither claims nor reaps.", waitDue),
	post("/v1/load", smallBody, "Lease a message by ID, even if it is scheduled or its previous lease has expired.", load),
	post("/v1/ack", batchBody, "Complete a message, with an optional result and follow-ups, in one commit. If a follow-up is refused, nothing changes and the message stays leased.", ack),
	post("/v1/release", smallBody, "Return a message to its queue without counting a failure.", release),
	post("/v1/retry", smallBody, "Count a failure and schedule another attempt, or fail the message at max_failures.", retry),
	post("/v1/extend", smallBody, "Renew a lease, report progress and check for cancellation.", extend),
	post("/v1/checkpoint", oneBody, "Save a checkpoint, which every later attempt of the message receives. It does not renew the lease.", saveCheckpoint),
	post("/v1/fail", smallBody, "Mark a message as failed, without further attempts.", fail),
	post("/v1/reap", oneBody, "End expired leases, or the lease with the given receipt.", reap),

	get("/v1/messages", "List or search messages, without their full payloads. Finished ones come newest first.", messages),
	get("/v1/find", "Look up an exact ID or failed name in any state.", find),
	get("/v1/message", "Get a message in any state, with its payload, its attempts and its parents.", message),
	get("/v1/children", "Get the outcomes of a live, failed or retained parent's children.", children),
	get("/v1/outcome", "Get a message's state, with its progress, result or error.", outcome),
	post("/v1/wait-outcome", smallBody, "Wait for a message to end, and raise its retention to a minute. A live state means that the wait timed out.", waitOutcome),
	post("/v1/cancel", smallBody, "Cancel a live message or a failed parent, and its descendants.", cancelMessage),
	post("/v1/forget", smallBody, "Delete a retained message and its outcome before their retention ends.", forget),
	post("/v1/run-now", smallBody, "Make a message due now. It still waits for its key, its children and the queue's limits.", runNow),

	get("/v1/failures", "Count failed messages by error pattern.", failures),
	post("/v1/reprocess", smallBody, "Return a failed message to its queue.", reprocess),
	post("/v1/purge", smallBody, "Delete a failed message.", purge),
	post("/v1/select-failed", oneBody, "Select failed messages for a bulk action, without changing them. An empty object selects all.", selectFailed),
	post("/v1/reprocess-selection", smallBody, "Reprocess up to 1,000 more messages of a selection.", onSelection(ops.Reprocess)),
	post("/v1/purge-selection", smallBody, "Delete up to 1,000 more messages of a selection.", onSelection(ops.Purge)),

	get("/v1/status", "Get the counts, counters and settings of queues from one snapshot.", status),
	get("/v1/health", "List what keeps messages from running, with remedies. Unlike /healthz, it returns 200 during an outage.", health),
	get("/v1/history", "Get the counts and rates that this server has sampled.", history),
	get("/v1/stats", "Get this server's commit statistics. File engine only.", stats),
	get("/v1/groups", "List a queue's groups with their counts, pauses and limits.", listGroups),
	post("/v1/pause", smallBody, "Stop claims from a queue or one of its groups, for a time or until it is resumed.", pause),
	post("/v1/resume", smallBody, "Allow claims from a paused queue.", resume),
	post("/v1/configure", smallBody, "Change some of a queue's settings and return all of them.", configure),
	post("/v1/delete-queue", smallBody, "Delete a queue and all its messages, including processing and failed ones.", deleteQueue),

	get("/v1/periodic", "List periodic messages, with their last and next runs.", periodic),
	post("/v1/set-periodic", smallBody, "Add or replace a periodic message.", setPeriodic),
	post("/v1/run-periodic", smallBody, "Enqueue a periodic message now, without moving its next tick. If a tick would be skipped, the previous message is kept.", runPeriodic),
	post("/v1/delete-periodic", smallBody, "Delete a periodic message.", deletePeriodic),
}

// IsRoute reports whether path names an API endpoint.
func IsRoute(path string) bool {
	return slices.ContainsFunc(routes, func(r route) bool { return r.path == path })
}
