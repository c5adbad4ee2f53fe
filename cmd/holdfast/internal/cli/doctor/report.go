//go:build unix

package doctor

import (
	"errors"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/fsguard"
)

// A checkOutcome is the result of a check.
type checkOutcome string

const (
	outcomePassed        checkOutcome = "passed"
	outcomeError         checkOutcome = "error"     // the call returned an error
	outcomeIncorrect     checkOutcome = "incorrect" // the call succeeded but had the wrong effect
	outcomeSkipped       checkOutcome = "skipped"   // Detail says why
	outcomeInformational checkOutcome = "info"      // information only
)

// A checkSeverity ranks the effect of a result on a v2 store.
type checkSeverity string

const (
	severityOK      checkSeverity = "ok"
	severityWarning checkSeverity = "warning" // a store works, with the caveat in Detail
	severityFail    checkSeverity = "fail"    // a store would not open or not be safe
)

// A checkResult describes one check and its result.
type checkResult struct {
	Name        string        `json:"check"`
	Description string        `json:"description"`
	Purpose     string        `json:"purpose"`  // what Holdfast uses it for
	Required    bool          `json:"required"` // by the file engine
	Outcome     checkOutcome  `json:"outcome"`
	Errno       string        `json:"errno"`  // such as EACCES; may be empty
	Detail      string        `json:"detail"` // details; may be empty
	Severity    checkSeverity `json:"severity"`
	Remedy      string        `json:"remedy"` // empty if Severity is severityOK
}

// mechanisms names the mechanisms a store would use. A field is empty if none
// is available.
type mechanisms struct {
	Lock    string `json:"lock"`
	Publish string `json:"publish"` // how a commit becomes visible
	Wake    string `json:"wake"`    // how waiters are notified
	Leases  string `json:"leases"`  // the clock for lease deadlines
	V1      string `json:"v1"`      // how the v1 store can claim
}

// An examReport holds the results of Examine.
type examReport struct {
	Dir          string        `json:"dir"`         // the requested directory
	CheckedDir   string        `json:"checked_dir"` // Dir, or its parent if Dir does not exist
	Exists       bool          `json:"exists"`      // Dir exists
	Filesystem   string        `json:"filesystem"`
	FreeBytes    uint64        `json:"free_bytes"`
	MinFreeBytes uint64        `json:"min_free_bytes"` // machine.MinFree
	Mount        *mountInfo    `json:"mount"`          // nil if unknown
	Checks       []checkResult `json:"checks"`
	Mechanisms   mechanisms    `json:"mechanisms"`

	// Leftovers lists the directories of earlier or running doctor tests.
	Leftovers []string `json:"leftovers"`

	// FirstEntry is the first other entry in Dir, if any. A store cannot be created in
	// a directory that is not empty.
	FirstEntry string `json:"first_entry"`
}

// Verdict returns the highest severity of any check.
func (r examReport) Verdict() checkSeverity {
	switch {
	case len(r.WithSeverity(severityFail)) > 0:
		return severityFail
	case len(r.WithSeverity(severityWarning)) > 0:
		return severityWarning
	}
	return severityOK
}

// WithSeverity returns the checks with the given severity.
func (r examReport) WithSeverity(w checkSeverity) (some []checkResult) {
	for _, c := range r.Checks {
		if c.Severity == w {
			some = append(some, c)
		}
	}
	return some
}

// Check returns the named check.
func (r examReport) Check(name string) (checkResult, bool) {
	for _, c := range r.Checks {
		if c.Name == name {
			return c, true
		}
	}
	return checkResult{}, false
}

func (r examReport) passed(name string) bool {
	c, _ := r.Check(name)
	return c.Outcome == outcomePassed
}

// A finding is the raw result of a check.
type finding struct {
	outcome  checkOutcome
	errno    string
	detail   string
	severity checkSeverity // if empty, checkResult.record derives it
}

func passed() finding                 { return finding{outcome: outcomePassed} }
func incorrect(detail string) finding { return finding{outcome: outcomeIncorrect, detail: detail} }

func informational(detail string) finding {
	return finding{outcome: outcomeInformational, detail: detail}
}

func skipped(why string) finding { return finding{outcome: outcomeSkipped, detail: why} }

// failed returns the finding for a failed call, including its errno.
func failed(err error) finding {
	return finding{outcome: outcomeError, errno: errnoOf(err), detail: errorText(err)}
}

func (f finding) withSeverity(w checkSeverity) finding {
	f.severity = w
	return f
}

const freeSpaceRemedy = "free some disk space"

// record stores a finding in the check. By default a required check is Fail if
// it failed and a Warning if it was skipped. Other checks are OK.
func (c *checkResult) record(f finding) {
	c.Outcome = f.outcome
	c.Errno = f.errno
	c.Detail = f.detail
	c.Severity = f.severity
	switch {
	case c.Severity != "":
	case c.Required && (c.Outcome == outcomeError || c.Outcome == outcomeIncorrect):
		c.Severity = severityFail
	case c.Required && c.Outcome == outcomeSkipped:
		c.Severity = severityWarning
	default:
		c.Severity = severityOK
	}
	switch {
	case c.Severity == severityOK:
		c.Remedy = ""
	case c.Outcome == outcomeSkipped:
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
