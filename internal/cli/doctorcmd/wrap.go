//go:build unix

package doctorcmd

import (
	"strings"
	"unicode/utf8"

	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
)

// Reports wrap at reportWidth to fit a phone. Long words such as paths may
// extend to screenWidth.
const (
	reportWidth = 60
	screenWidth = 80
)

// paragraph prints wrapped text next to a label.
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

// printCommand prints a command next to a label, or below it if it is long. It
// never wraps, because a partly copied command could do harm.
func printCommand(sess *session.Session, name, command string) {
	const indent = 11
	if utf8.RuneCountInString(command) <= reportWidth-indent {
		sess.Printf("%-*s%s\n", indent, name, display.Printable(command))
		return
	}
	sess.Printf("%s\n%s\n", name, display.Printable(command))
}

// wrap breaks text between words into lines of at most width runes. A longer
// word gets its own line and is split after limit runes.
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
