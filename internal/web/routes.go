//go:build unix

package web

// routes lists the API endpoints.
var routes = []route{
	post("/v1/enqueue", oneBody, "Accept one message. It is durable when the answer comes.", enqueue),
	post("/v1/enqueue-batch", batchBody, "Accept many messages in one commit, or none of them.", enqueueBatch),
	post("/v1/claim", smallBody, "Lease due messages by priority and age, after reaping the queue's leases that are over. Nothing due is an empty list.", claim),
	post("/v1/load", smallBody, "Lease one named message whatever its schedule, and take over a lease that is over.", load),
	post("/v1/ack", smallBody, "Complete a message, with an optional result.", ack),
	post("/v1/release", smallBody, "Return a message, at once or after a delay, without counting a failure.", release),
	post("/v1/retry", smallBody, "Return a message after a failure, or set it aside as failed at the cap.", retry),
	post("/v1/extend", smallBody, "Move the deadline of a claim to now plus the lease, report progress and learn of a cancellation.", extend),
	post("/v1/fail", smallBody, "Set a message aside as failed.", fail),
	post("/v1/reap", smallBody, "End the leases that are over, or one named claim whatever its deadline.", reap),
	post("/v1/reprocess", smallBody, "Return a failed message to its queue.", reprocess),
	post("/v1/purge", smallBody, "Remove a failed message for good.", purge),
	post("/v1/pause", smallBody, "Let claims of a queue find nothing.", pause),
	post("/v1/resume", smallBody, "Let claims of a queue find messages again.", resume),
	post("/v1/delete-queue", smallBody, "Delete a queue and all its messages, including processing and failed ones.", deleteQueue),
	post("/v1/enqueue-flow", batchBody, "Accept a tree of messages in one commit. Each parent runs after its children.", enqueueFlow),
	post("/v1/wait-outcome", smallBody, "Wait for a message to end, and raise its retention to a minute. A live state means that the wait timed out.", waitOutcome),
	post("/v1/cancel", smallBody, "Cancel a live message and its descendants.", cancelMessage),
	post("/v1/run-now", smallBody, "Make a message due now. It still waits for its key, its children and the queue's limits.", runNow),
	post("/v1/configure", smallBody, "Change the given settings of a queue, keep the others and return all.", configure),
	post("/v1/set-periodic", smallBody, "Add or replace a periodic message.", setPeriodic),
	post("/v1/delete-periodic", smallBody, "Delete a periodic message.", deletePeriodic),

	get("/v1/status", "Gauges and counters of the queues, in one snapshot.", status),
	get("/v1/messages", "The live messages of a queue in order of enqueue, without payloads.", messages),
	get("/v1/message", "The live generations of one ID, the older first, with payloads.", message),
	get("/v1/failed", "Failed messages of a namespace in order of their names, without payloads.", failed),
	get("/v1/failed-message", "One failed message, with its payload.", failedMessage),
	get("/v1/outcome", "The state of one generation, with its progress, result or error.", outcome),
	get("/v1/children", "The outcomes of the children of a live or failed parent.", children),
	get("/v1/periodic", "The periodic messages of a queue.", periodic),
	get("/v1/stats", "What the server's handle did since it was opened. File engine only.", stats),
}
