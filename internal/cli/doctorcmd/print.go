//go:build unix

package doctorcmd

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/doctor"
)

// checkResult is the JSON output of the checks.
type checkResult struct {
	doctor.Report
	Fit   doctor.Verdict `json:"fit"`
	Store *storeLine     `json:"store"` // the existing store, if any
	Next  string         `json:"next"`  // suggested command, if any

	warning string // about the directory's contents
}

// title formats a check's name for display.
func title(name string) string { return strings.ReplaceAll(name, "_", " ") }

func printResult(sess *session.Session, x checkResult) {
	if sess.JSON {
		sess.PrintJSON(x)
		return
	}
	paragraph(sess, "", x.verdict())
	paragraph(sess, "", "checked "+x.Place+": "+x.Filesystem)
	if !x.Exists {
		paragraph(sess, "", x.Dir+" is not there; a store's directory would be made in "+x.Place)
	}
	if sess.Verbose {
		printTable(sess, x)
	} else {
		printBrief(sess, x.Checks)
	}
	paragraph(sess, "store", x.Store.text())
	for _, name := range x.Leftovers {
		paragraph(sess, "left over", name+", "+describeLeftover(name)+":")
		printCommand(sess, "remove it", "rm -r "+display.ShellQuote(filepath.Join(x.Place, name)))
	}
	if x.warning != "" {
		paragraph(sess, "warning", x.warning)
	}
	if x.Next != "" {
		printCommand(sess, "next", x.Next)
	}
	paragraph(sess, "", x.verdict())
}

// verdict returns the summary line, which also names any required checks that
// were skipped.
func (x checkResult) verdict() string {
	text := "fit for v2: " + string(x.Fit)
	var untried []string
	for _, c := range x.WithSeverity(doctor.Warning) {
		if c.Outcome == doctor.NotTried {
			untried = append(untried, title(c.Name))
		}
	}
	if len(untried) > 0 {
		text += "; not tried: " + strings.Join(untried, ", ")
	}
	return text
}

func describeLeftover(name string) string {
	switch {
	case name == doctor.PowerName:
		return "of a power test, for --power-test check; when it is done"
	case strings.HasPrefix(name, doctor.KillPrefix):
		return "of a kill test that failed, was killed, or runs just now"
	}
	return "of a doctor that was killed, or that runs just now"
}

func (l *storeLine) text() string {
	switch {
	case l == nil:
		return "none is there"
	case l.Error != "":
		return "it cannot be read"
	}
	text := display.Plural(int64(l.Pending), "message") + " pending, " + display.Plural(int64(l.Processing), "message") + " processing, " +
		display.Plural(int64(l.Failed), "message") + " failed; on_dead_owner is " + string(l.OnDeadOwner)
	if !l.Confirmed {
		text += "; not settled: another process holds its lock, or held it"
	}
	return text
}

// printBrief prints one line per passed check and details for the rest. Checks
// skipped for lack of a scratch directory share one line.
func printBrief(sess *session.Session, checks []doctor.Check) {
	without := 0
	for _, c := range checks {
		if c.Outcome == doctor.NotTried && c.Seen == doctor.WithoutScratch {
			without++
			continue
		}
		printShort(sess, c)
	}
	if without > 0 {
		shortRow(sess, "the others", "-", fmt.Sprintf("%s not tried, %s", display.Plural(int64(without), "check"), doctor.WithoutScratch))
	}
}

func printShort(sess *session.Session, c doctor.Check) {
	name := title(c.Name)
	switch {
	case c.Severity == doctor.Warning:
		shortRow(sess, name, "WARN", checkDetails(c)...)
	case c.Severity == doctor.Unfit:
		shortRow(sess, name, "NO", checkDetails(c)...)
	case c.Outcome == doctor.NotTried:
		shortRow(sess, name, "-", "not tried: "+c.Seen)
	case c.Outcome == doctor.Refused, c.Outcome == doctor.Broken: // not required by v2
		shortRow(sess, name, "-", cmp.Or(c.Errno, c.Seen)+"; for: "+c.For)
	case c.Name == "filesystem":
		shortRow(sess, name, "ok", c.Seen)
	case c.Name == "free_space":
		free, _, _ := strings.Cut(c.Seen, ",")
		shortRow(sess, name, "ok", free)
	default:
		shortRow(sess, name, "ok", "")
	}
}

// checkDetails returns the detail lines of a check that did not pass.
func checkDetails(c doctor.Check) (texts []string) {
	if c.Outcome != doctor.Informational {
		texts = append(texts, cmp.Or(c.Errno, string(c.Outcome)))
	}
	texts = append(texts, "tried: "+c.Tried, "for: "+c.For)
	if c.Seen != "" {
		texts = append(texts, "seen: "+c.Seen)
	}
	return texts
}

// shortRow prints one row, wrapping the last column.
func shortRow(sess *session.Session, name, mark string, texts ...string) {
	const markWidth = 4
	const indent = nameWidth + markWidth + 2
	for _, text := range texts {
		for _, part := range wrap(text, reportWidth-indent, screenWidth-indent) {
			sess.Printf("%s\n", strings.TrimRight(fmt.Sprintf("%-*s %-*s %s", nameWidth, name, markWidth, mark, part), " "))
			name, mark = "", ""
		}
	}
}
