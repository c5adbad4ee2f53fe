package liveness

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// A rule is one assertion of the simulation.
type rule string

const (
	ruleWaiting  rule = "a message waits without a named reason"
	ruleTicks    rule = "a schedule does not keep its times"
	ruleFailed   rule = "a healthy message failed"
	ruleRuns     rule = "accepted work does not run"
	ruleRepeated rule = "work ran twice without a reason"
	ruleParent   rule = "a parent ran without a required child"
	ruleRefused  rule = "a valid call was refused"
	ruleStopped  rule = "a worker stopped without a reason"
	ruleCommits  rule = "too many commits while nothing can run"
	ruleLogs     rule = "the log is flooded or silent"
	ruleUnnamed  rule = "the health report omits a fault"
	ruleUnclean  rule = "the health report has a false finding"
	ruleHistory  rule = "a history does not end with the ack"
	ruleReadOnly rule = "the health report wrote to the store"
)

// A violation is the first time that a seed broke a rule.
type violation struct {
	rule   rule
	detail string
	trace  string
}

func (v violation) String() string { return fmt.Sprintf("%s: %s\n%s", v.rule, v.detail, v.trace) }

// A report is the result of one seed.
type report struct {
	trace      trace
	violations []violation
}

// violate records a violation, with the trace of the faults and of subject.
func (s *sim) violate(r rule, subject, format string, args ...any) {
	if slices.ContainsFunc(s.report.violations, func(v violation) bool { return v.rule == r }) {
		return
	}
	detail := fmt.Sprintf(format, args...)
	s.note(subject, "VIOLATION: %s", detail)
	s.report.violations = append(s.report.violations, violation{r, subject + ": " + detail, s.report.trace.about(subject)})
}

// Subjects of the trace, besides processes and messages.
const (
	aboutFaults = "fault"
	aboutHealth = "health"
)

// note adds a line to the trace. The arguments must not change afterwards,
// because they are formatted only if the line is printed.
func (s *sim) note(subject, format string, args ...any) {
	t := &s.report.trace
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines, line{time.Since(s.began), subject, format, args})
}

type trace struct {
	mu    sync.Mutex
	lines []line
}

type line struct {
	at              time.Duration
	subject, format string
	args            []any
}

func (l line) String() string {
	return fmt.Sprintf("%9.3fs  %-12s %s\n", l.at.Seconds(), l.subject, fmt.Sprintf(l.format, l.args...))
}

func (t *trace) all() string {
	var b strings.Builder
	for _, l := range t.lines {
		b.WriteString(l.String())
	}
	return b.String()
}

// about returns the faults and the last lines about subject.
func (t *trace) about(subject string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var lines []string
	left := 12
	for _, l := range slices.Backward(t.lines) {
		switch {
		case l.subject == aboutFaults:
			lines = append(lines, l.String())
		case l.subject == subject && left > 0:
			lines = append(lines, l.String())
			left--
		}
	}
	slices.Reverse(lines)
	return strings.Join(lines, "")
}
