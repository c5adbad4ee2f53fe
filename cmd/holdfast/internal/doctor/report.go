//go:build unix

package doctor

import (
	"errors"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/fsguard"
)

// An Outcome is the result of a check.
type Outcome string

const (
	Passed        Outcome = "passed"
	Error         Outcome = "error"     // the call returned an error
	Incorrect     Outcome = "incorrect" // the call succeeded but had the wrong effect
	Skipped       Outcome = "skipped"   // Detail says why
	Informational Outcome = "info"      // information only
)

// A Severity ranks the effect of a result on a v2 store.
type Severity string

const (
	OK      Severity = "ok"
	Warning Severity = "warning" // a store works, with the caveat in Detail
	Fail    Severity = "fail"    // a store would not open or not be safe
)

// A Check describes one check and its result.
type Check struct {
	Name        string   `json:"check"`
	Description string   `json:"description"`
	Purpose     string   `json:"purpose"`  // what Holdfast uses it for
	Required    bool     `json:"required"` // by the file engine
	Outcome     Outcome  `json:"outcome"`
	Errno       string   `json:"errno"`  // such as EACCES; may be empty
	Detail      string   `json:"detail"` // details; may be empty
	Severity    Severity `json:"severity"`
	Remedy      string   `json:"remedy"` // empty if Severity is OK
}

// Mechanisms names the mechanisms a store would use. A field is empty if none
// is available.
type Mechanisms struct {
	Lock    string `json:"lock"`
	Publish string `json:"publish"` // how a commit becomes visible
	Wake    string `json:"wake"`    // how waiters are notified
	Leases  string `json:"leases"`  // the clock for lease deadlines
	V1      string `json:"v1"`      // how the v1 store can claim
}

// A Report holds the results of Examine.
type Report struct {
	Dir          string     `json:"dir"`         // the requested directory
	CheckedDir   string     `json:"checked_dir"` // Dir, or its parent if Dir does not exist
	Exists       bool       `json:"exists"`      // Dir exists
	Filesystem   string     `json:"filesystem"`
	FreeBytes    uint64     `json:"free_bytes"`
	MinFreeBytes uint64     `json:"min_free_bytes"` // Machine.MinFree
	Mount        *Mount     `json:"mount"`          // nil if unknown
	Checks       []Check    `json:"checks"`
	Mechanisms   Mechanisms `json:"mechanisms"`

	// Leftovers lists the directories of earlier or running doctor tests.
	Leftovers []string `json:"leftovers"`

	// FirstEntry is the first other entry in Dir, if any. A store cannot be created in
	// a directory that is not empty.
	FirstEntry string `json:"first_entry"`
}

// Verdict returns the highest severity of any check.
func (r Report) Verdict() Severity {
	switch {
	case len(r.WithSeverity(Fail)) > 0:
		return Fail
	case len(r.WithSeverity(Warning)) > 0:
		return Warning
	}
	return OK
}

// WithSeverity returns the checks with the given severity.
func (r Report) WithSeverity(w Severity) (some []Check) {
	for _, c := range r.Checks {
		if c.Severity == w {
			some = append(some, c)
		}
	}
	return some
}

// Check returns the named check.
func (r Report) Check(name string) (Check, bool) {
	for _, c := range r.Checks {
		if c.Name == name {
			return c, true
		}
	}
	return Check{}, false
}

func (r Report) passed(name string) bool {
	c, _ := r.Check(name)
	return c.Outcome == Passed
}

// A finding is the raw result of a check.
type finding struct {
	outcome  Outcome
	errno    string
	detail   string
	severity Severity // if empty, Check.record derives it
}

func passed() finding                 { return finding{outcome: Passed} }
func incorrect(detail string) finding { return finding{outcome: Incorrect, detail: detail} }

func informational(detail string) finding { return finding{outcome: Informational, detail: detail} }

func skipped(why string) finding { return finding{outcome: Skipped, detail: why} }

// failed returns the finding for a failed call, including its errno.
func failed(err error) finding {
	return finding{outcome: Error, errno: errnoOf(err), detail: errorText(err)}
}

func (f finding) withSeverity(w Severity) finding {
	f.severity = w
	return f
}

const freeSpaceRemedy = "free some disk space"

// record stores a finding in the check. By default a required check is Fail if
// it failed and a Warning if it was skipped. Other checks are OK.
func (c *Check) record(f finding) {
	c.Outcome = f.outcome
	c.Errno = f.errno
	c.Detail = f.detail
	c.Severity = f.severity
	switch {
	case c.Severity != "":
	case c.Required && (c.Outcome == Error || c.Outcome == Incorrect):
		c.Severity = Fail
	case c.Required && c.Outcome == Skipped:
		c.Severity = Warning
	default:
		c.Severity = OK
	}
	switch {
	case c.Severity == OK:
		c.Remedy = ""
	case c.Outcome == Skipped:
		c.Remedy = "run this check before you rely on the directory"
	case c.Errno == "ENOSPC", c.Errno == "EDQUOT":
		c.Remedy = freeSpaceRemedy
	case c.Remedy == "":
		c.Remedy = "use a local disk filesystem such as ext4, XFS, F2FS or APFS; in Termux, use a directory under $HOME"
	}
}

func errnoOf(err error) string {
	var errno syscall.Errno
	if !errors.As(err, &errno) {
		return ""
	}
	return unix.ErrnoName(errno)
}

// errorText formats an error on one line, without scratch file names.
func errorText(err error) string {
	if e, ok := err.(*fsguard.Error); ok { // not errors.As: keep a wrapper's context
		err = e.Err
	}
	switch {
	case errors.Is(err, errors.ErrUnsupported) && errnoOf(err) == "":
		return "not supported on this system"
	}
	return strings.ReplaceAll(err.Error(), "\n", "; ")
}
