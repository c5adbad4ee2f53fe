package queue

import (
	"fmt"
	"time"
)

// HealthOptions configures Health.
type HealthOptions struct {
	// Queues selects the queues. Findings about the whole store are always
	// reported. None: every queue.
	Queues []string

	// MaxWait is how long due work may wait for a worker. Ready messages are a
	// warning after this time, and so is a message that holds up others without
	// a new checkpoint or progress. An expired lease, a due tick or a kind without
	// a handler is then a problem. Raise it if workers run only now and then. At
	// most 100 years. Zero: 5 minutes.
	MaxWait time.Duration
}

// Health lists what keeps a store's messages from running.
type Health struct {
	// Findings has the most severe first. It is empty if the store is healthy.
	Findings []Finding
}

// Severity returns the highest severity of the findings, or [Healthy].
func (h Health) Severity() Severity {
	highest := Healthy
	for _, f := range h.Findings {
		highest = max(highest, f.Severity)
	}
	return highest
}

// Severity ranks findings. A higher value is worse.
type Severity int

const (
	Healthy Severity = iota // there is no finding
	Warning                 // work waits, which may be intended or end by itself
	Problem                 // some work does not run until somebody acts
	Outage                  // the store cannot serve calls
)

// String returns "healthy", "warning", "problem" or "outage".
func (s Severity) String() string {
	switch s {
	case Healthy:
		return "healthy"
	case Warning:
		return "warning"
	case Problem:
		return "problem"
	case Outage:
		return "outage"
	}
	return fmt.Sprintf("Severity(%d)", int(s))
}

// A Finding is one thing that keeps messages from running. A report has at most
// one for each Code and Queue.
type Finding struct {
	Code     FindingCode
	Severity Severity
	Queue    string    // empty: it concerns the whole store
	Since    time.Time // when it began; zero: unknown
	Detail   string    // what was found; the wording may change
	Remedy   string    // what to do about it; never empty
}
