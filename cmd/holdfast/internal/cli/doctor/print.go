//go:build unix

package doctor

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

// checkResult is the JSON output of the checks.
type doctorResult struct {
	examReport
	Verdict checkSeverity `json:"verdict"`
	Store   *storeLine    `json:"store"` // the existing store, if any
	Next    string        `json:"next"`  // suggested command, if any

	warning string // about the directory's contents
}

var checkVerdicts = map[checkSeverity]string{
	severityOK:      "PASS: this directory can hold a store.",
	severityWarning: "WARN: no check failed, but read the warnings above.",
	severityFail:    "FAIL: this directory cannot safely hold a store.",
}

func printResult(sess *session.Session, x doctorResult) {
	if sess.JSON {
		sess.PrintJSON(x)
		return
	}
	heading := "Checking " + x.CheckedDir
	if !x.Exists {
		heading += ", because " + x.Dir + " does not exist yet"
	}
	paragraph(sess, "", heading)
	sess.Printf("\n")
	for _, c := range x.Checks {
		printCheck(sess, c)
	}
	if sess.Verbose {
		m := x.Mechanisms
		for _, used := range [][2]string{{"locks", m.Lock}, {"commits", m.Publish}, {"wake-ups", m.Wake}, {"leases", m.Leases}, {"v1 claims", m.V1}} {
			paragraph(sess, "info  ", used[0]+": "+cmp.Or(used[1], "unavailable"))
		}
	}
	if s := x.Store; s != nil && s.Error == "" {
		paragraph(sess, "info  ", fmt.Sprintf("existing store: %d pending, %d processing, %d failed; on_dead_owner=%s",
			s.Pending, s.Processing, s.Failed, s.OnDeadOwner))
	}
	if x.warning != "" {
		paragraph(sess, "WARN  ", x.warning)
	}
	for _, name := range x.Leftovers {
		printCommand(sess, "Another doctor run created "+name+". When that test is over, remove it:",
			sess.Suggest("rm -r %s", filepath.Join(x.CheckedDir, name)))
	}
	if x.Next != "" && x.Verdict != severityFail { // a failure prints it with the error
		printCommand(sess, "Next, run:", x.Next)
	}
	sess.Printf("\n")
	paragraph(sess, "", checkVerdicts[x.Verdict])
}

// printCheck prints a check in full if it needs attention or --verbose is set,
// and otherwise a summary.
func printCheck(sess *session.Session, c checkResult) {
	mark, summary := "ok", ""
	switch {
	case c.Severity == severityFail:
		mark = "FAIL"
	case c.Severity == severityWarning:
		mark = "WARN"
	case c.Outcome == outcomeSkipped:
		mark = "skip"
		summary = ": " + c.Detail
	case c.Outcome == outcomeError, c.Outcome == outcomeIncorrect:
		mark = "n/a"
		summary = ": " + resultText(c) + "; optional, used for " + c.Purpose
	case c.Name == "filesystem", c.Name == "free_space":
		summary = ": " + c.Detail
	}
	mark = fmt.Sprintf("%-6s", mark)
	if c.Severity == severityOK && !sess.Verbose {
		paragraph(sess, mark, title(c.Name)+summary)
		return
	}
	paragraph(sess, mark, title(c.Name))
	paragraph(sess, "      check:  ", c.Description)
	paragraph(sess, "      for:    ", c.Purpose)
	paragraph(sess, "      result: ", resultText(c))
	if c.Remedy != "" {
		paragraph(sess, "      fix:    ", c.Remedy)
	}
}

// title formats a check's name for display.
func title(name string) string { return strings.ReplaceAll(name, "_", " ") }

func resultText(c checkResult) string {
	if c.Errno != "" {
		return c.Detail + " (" + c.Errno + ")"
	}
	return cmp.Or(c.Detail, string(c.Outcome))
}

// paragraph prints text next to a label, wrapped to fit the terminal.
func paragraph(sess *session.Session, label, text string) {
	sess.Printf("%s", display.Paragraph(label, text, display.TextWidth(sess.Stdout)))
}

// printCommand prints a command below its introduction. It never wraps the
// command, because a partly copied one could do harm.
func printCommand(sess *session.Session, intro, command string) {
	sess.Printf("\n")
	paragraph(sess, "", intro)
	sess.Printf("  %s\n", command)
}

// printList prints a heading and its items, if there are any.
func printList(sess *session.Session, heading string, items []string) {
	if len(items) > 0 {
		sess.Printf("\n%s\n", heading)
	}
	for _, item := range items {
		paragraph(sess, "- ", item)
	}
}
