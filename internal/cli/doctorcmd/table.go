//go:build unix

package doctorcmd

import (
	"cmp"

	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/doctor"
)

// Column widths of the 80-column table.
const (
	nameWidth    = 17
	neededWidth  = 4
	outcomeWidth = 15
	textWidth    = 80 - nameWidth - neededWidth - outcomeWidth - 3
)

// printTable prints every check in full, then the mechanisms a store would use.
func printTable(sess *session.Session, x checkResult) {
	checkRow(sess, "CHECK", "V2", "OUTCOME", []string{"TRIED; WHAT FOR; WHAT WAS SEEN"})
	for _, c := range x.Checks {
		printCheck(sess, c)
	}
	sess.Printf("\n")
	for _, m := range []struct{ what, by string }{
		{"lock", x.Mechanisms.Lock}, {"publish", x.Mechanisms.Publish}, {"wake", x.Mechanisms.Wake},
		{"leases", x.Mechanisms.Leases}, {"v1 claims", x.Mechanisms.V1},
	} {
		paragraph(sess, m.what, cmp.Or(m.by, "none"))
	}
	for _, w := range x.WithSeverity(doctor.Warning) {
		paragraph(sess, "warning", reasonOf(w))
	}
	for _, w := range x.WithSeverity(doctor.Unfit) {
		paragraph(sess, "reason", reasonOf(w))
	}
}

func printCheck(sess *session.Session, c doctor.Check) {
	needed, outcome := "-", string(c.Outcome)
	if c.Needed {
		needed = "yes"
	}
	if c.Errno != "" {
		outcome = c.Errno
	}
	text := wrap(c.Tried, textWidth, textWidth)
	text = append(text, wrap("for: "+c.For, textWidth, textWidth)...)
	if c.Seen != "" {
		text = append(text, wrap("seen: "+c.Seen, textWidth, textWidth)...)
	}
	checkRow(sess, title(c.Name), needed, outcome, text)
}

// checkRow prints one row, continuing the last column on further lines.
func checkRow(sess *session.Session, name, needed, outcome string, text []string) {
	for i, part := range text {
		if i > 0 {
			name, needed, outcome = "", "", ""
		}
		sess.Printf("%-*s %-*s %-*s %s\n", nameWidth, name, neededWidth, needed, outcomeWidth, outcome, part)
	}
}
