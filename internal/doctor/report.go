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
	Works         Outcome = "works"
	Refused       Outcome = "refused"   // the call returned an error
	Broken        Outcome = "broken"    // the call succeeded but had the wrong effect
	NotTried      Outcome = "not tried" // Seen says why
	Informational Outcome = "told"      // information only
)

// A Severity ranks the effect of a result on a v2 store.
type Severity string

const (
	Fit     Severity = "fit"
	Warning Severity = "warning" // a store works, with the caveat in Seen
	Unfit   Severity = "unfit"   // a store would not open or not be safe
)

// A Check describes one check and its result.
type Check struct {
	Name     string   `json:"check"`
	Tried    string   `json:"tried"`
	For      string   `json:"for"`    // what Holdfast uses it for
	Needed   bool     `json:"needed"` // by v2
	Outcome  Outcome  `json:"outcome"`
	Errno    string   `json:"errno"` // such as EACCES; may be empty
	Seen     string   `json:"seen"`  // details; may be empty
	Severity Severity `json:"weight"`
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
	Dir        string     `json:"dir"`    // the requested directory
	Place      string     `json:"place"`  // Dir, or its parent if Dir does not exist
	Exists     bool       `json:"exists"` // Dir exists
	Filesystem string     `json:"filesystem"`
	FreeBytes  uint64     `json:"free_bytes"`
	FloorBytes uint64     `json:"floor_bytes"` // Machine.Floor
	Mount      *Mount     `json:"mount"`       // nil if unknown
	Checks     []Check    `json:"checks"`
	Mechanisms Mechanisms `json:"mechanisms"`

	// Leftovers lists the directories of earlier or running doctor tests.
	Leftovers []string `json:"leftovers"`

	// Holds is the first other entry in Dir, if any. A store cannot be created in
	// a directory that is not empty.
	Holds string `json:"holds"`
}

// A Verdict states whether a directory is fit for a v2 store.
type Verdict string

const (
	Yes      Verdict = "yes"
	Warnings Verdict = "with warnings"
	No       Verdict = "no"
)

// Verdict returns the verdict for the most severe result.
func (r Report) Verdict() Verdict {
	switch {
	case len(r.WithSeverity(Unfit)) > 0:
		return No
	case len(r.WithSeverity(Warning)) > 0:
		return Warnings
	}
	return Yes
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

func (r Report) works(name string) bool {
	c, _ := r.Check(name)
	return c.Outcome == Works
}

// A finding is the raw result of a check.
type finding struct {
	outcome  Outcome
	errno    string
	seen     string
	severity Severity // if empty, Check.record derives it
}

func works(seen string) finding  { return finding{outcome: Works, seen: seen} }
func broken(seen string) finding { return finding{outcome: Broken, seen: seen} }

func informational(seen string) finding { return finding{outcome: Informational, seen: seen} }

func notTried(why string) finding { return finding{outcome: NotTried, seen: why} }

// refused returns the finding for a failed call, including its errno.
func refused(err error) finding {
	return finding{outcome: Refused, errno: errnoOf(err), seen: errorText(err)}
}

func (f finding) withSeverity(w Severity) finding {
	f.severity = w
	return f
}

// record stores a finding in the check. By default a required check is Unfit if
// it failed and a Warning if it was skipped. Other checks are Fit.
func (c *Check) record(f finding) {
	c.Outcome, c.Errno, c.Seen, c.Severity = f.outcome, f.errno, f.seen, f.severity
	switch {
	case c.Severity != "":
	case c.Needed && (c.Outcome == Refused || c.Outcome == Broken):
		c.Severity = Unfit
	case c.Needed && c.Outcome == NotTried:
		c.Severity = Warning
	default:
		c.Severity = Fit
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
		return "this system has no such call"
	}
	return strings.ReplaceAll(err.Error(), "\n", "; ")
}
