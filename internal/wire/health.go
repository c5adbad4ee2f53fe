package wire

import (
	"regexp"
	"time"

	"example.com/holdfast/queue"
)

// Health is the JSON form of queue.Health.
type Health struct {
	Severity string    `json:"severity" enum:"Severity" doc:"healthy, or the highest severity of the findings"`
	Findings []Finding `json:"findings" doc:"the most severe first"`
}

// A Finding is the JSON form of queue.Finding.
type Finding struct {
	Code     string     `json:"code" enum:"FindingCode" doc:"a stable code for programs to check"`
	Severity string     `json:"severity" enum:"Severity" doc:"warning, problem or outage"`
	Queue    string     `json:"queue,omitempty" doc:"omitted if it concerns the whole store"`
	Since    *time.Time `json:"since,omitempty" doc:"when it began, if known"`
	Detail   string     `json:"detail"`
	Remedy   string     `json:"remedy"`
}

// HealthOf converts a report to its JSON form. It adds storeFlags, the shell
// words that select the store, to the commands in the remedies.
func HealthOf(h queue.Health, storeFlags string) Health {
	out := Health{Severity: h.Severity().String(), Findings: []Finding{}}
	for _, f := range h.Findings {
		out.Findings = append(out.Findings, Finding{
			Code: string(f.Code), Severity: f.Severity.String(), Queue: f.Queue, Since: OrNull(f.Since),
			Detail: f.Detail, Remedy: addFlags(f.Remedy, storeFlags),
		})
	}
	return out
}

// command matches a holdfast command in prose. It also consumes the next word,
// which may be a queue that is named holdfast.
var command = regexp.MustCompile(`((?:^|[ ("])holdfast ([a-z][a-z0-9-]*))( \S+)?`)

// addFlags puts flags directly after each command's name, because prose does
// not mark where a command ends.
func addFlags(text, flags string) string {
	return command.ReplaceAllStringFunc(text, func(match string) string {
		parts := command.FindStringSubmatch(match)
		if flags == "" || parts[2] == "copy" || parts[2] == "salvage" { // they take --from and --to
			return match
		}
		return parts[1] + " " + flags + parts[3]
	})
}
