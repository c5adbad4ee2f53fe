//go:build unix

package api

import (
	"maps"
	"slices"

	"example.com/holdfast/internal/wire"
)

// enums lists the values of the string fields that have a tag such as
// enum:"State". A test compares the lists with the constants that they repeat.
var enums = map[string][]string{
	"AttemptEnd": {"completed", "retried", "failed", "cancelled", "reaped", "released", "unhandled"},
	"BlockerReason": {
		"expired", "generation", "children", "unhandled_kind", "backoff", "schedule", "key", "import", "paused",
		"concurrency", "rate", "group_paused", "group_concurrency", "group_rate", "priority", "workers",
	},
	"ErrorCode": errorCodes(),
	"FindingCode": {
		"unclaimed", "paused", "limited", "unreadable", "queue_full", "importing", "overdue_leases", "overdue_ticks", "unhandled_kind",
		"suspect_clock", "low_space", "stuck_lock", "long_reader", "needs_recovery", "too_few_replicas", "unavailable", "damaged_index",
		"async_replicas", "no_sentinel", "damaged_payload", "no_progress", "long_pause", "write_denied",
	},
	"HistoryRange": {"hour", "day"},
	"IfExists":     {"refuse", "keep", "replace"},
	"ReapCause":    {"deadline", "worker_died", "operator"},
	"ReturnReason": {"reaped", "retried", "released", "unhandled", "reprocessed"},
	"ReturnResult": {"retried", "reaped", "failed", "cancelled", "expired"},
	"Severity":     {"healthy", "warning", "problem", "outage"},
	"StateFilter":  {"ready", "scheduled", "blocked", "processing", "failed", "completed", "cancelled", "expired", "pending", "live", "finished"},
	"State":        {"ready", "scheduled", "blocked", "processing", "failed", "completed", "cancelled", "expired", "unknown"},
}

func errorCodes() []string {
	codes := slices.AppendSeq(wire.ErrorCodes(), maps.Keys(ownCodes))
	slices.Sort(codes)
	return slices.Compact(codes)
}
