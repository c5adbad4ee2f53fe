//go:build unix

package doctorcmd

import (
	"cmp"

	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/doctor"
)

// The table's columns: the widest name, "v2", the widest outcome, and the rest of 80.
const (
	nameWidth    = 17
	neededWidth  = 4
	outcomeWidth = 15
	textWidth    = 80 - nameWidth - neededWidth - outcomeWidth - 3
)

// printTable gives the whole of every check, and what a store would work by.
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
	for _, w := range x.Weighing(doctor.Warning) {
		paragraph(sess, "warning", reasonOf(w))
	}
	for _, w := range x.Weighing(doctor.Unfit) {
		paragraph(sess, "reason", reasonOf(w))
	}
}

func printCheck(sess *session.Session, c doctor.Check) {
	needed, outcome := "-", string(c.Outcome)
	if c.Needed {
		needed = "yes"
	}
	if c.Errno != "" {
		outcome = c.Errno // a refusal, and which
	}
	text := wrap(c.Tried, textWidth, textWidth)
	text = append(text, wrap("for: "+c.For, textWidth, textWidth)...)
	if c.Seen != "" {
		text = append(text, wrap("seen: "+c.Seen, textWidth, textWidth)...)
	}
	checkRow(sess, title(c.Name), needed, outcome, text)
}

// checkRow prints one line of the table, and below it what does not fit in the last column.
func checkRow(sess *session.Session, name, needed, outcome string, text []string) {
	for i, part := range text {
		if i > 0 {
			name, needed, outcome = "", "", ""
		}
		sess.Printf("%-*s %-*s %-*s %s\n", nameWidth, name, neededWidth, needed, outcomeWidth, outcome, part)
	}
}
