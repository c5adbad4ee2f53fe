//go:build unix

package doctorcmd

import (
	"strings"
	"unicode/utf8"

	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
)

// A report is as wide as reportWidth, so that it can be read on a phone; only what cannot
// be broken well, such as a path, goes on to screenWidth.
const (
	reportWidth = 60
	screenWidth = 80
)

// paragraph prints a text beside its name, wrapped.
func paragraph(sess *session.Session, name, text string) {
	const indent = 11
	if name == "" {
		for _, part := range wrap(text, reportWidth, screenWidth) {
			sess.Printf("%s\n", part)
		}
		return
	}
	for _, part := range wrap(text, reportWidth-indent, screenWidth-indent) {
		sess.Printf("%-*s%s\n", indent, name, part)
		name = ""
	}
}

// printCommand prints a command beside its name, or below it where it is too long. It is never
// broken: half of a command is another one.
func printCommand(sess *session.Session, name, command string) {
	const indent = 11
	if utf8.RuneCountInString(command) <= reportWidth-indent {
		sess.Printf("%-*s%s\n", indent, name, display.Printable(command))
		return
	}
	sess.Printf("%s\n%s\n", name, display.Printable(command))
}

// wrap breaks a text into lines of at most width runes, between words. A word that is
// longer has a line of its own, and is broken after most runes.
func wrap(text string, width, limit int) (lines []string) {
	line := ""
	for _, word := range strings.Fields(display.Printable(text)) {
		if line != "" && utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) <= width {
			line += " " + word
			continue
		}
		if line != "" {
			lines = append(lines, line)
		}
		for rest := []rune(word); ; rest = rest[limit:] {
			if len(rest) <= limit {
				line = string(rest)
				break
			}
			lines = append(lines, string(rest[:limit]))
		}
	}
	return append(lines, line)
}
