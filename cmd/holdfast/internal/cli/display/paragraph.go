//go:build unix

package display

import (
	"cmp"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// TextWidth returns the width at which to wrap prose written to stream.
func TextWidth(stream any) int {
	const widest = 72
	width, _ := TerminalSize(stream)
	return min(cmp.Or(width, widest), widest)
}

// Paragraph escapes text and wraps it to the right of label. Unlike ansi.Wrap it
// breaks only at spaces, so that flags and paths can be copied.
func Paragraph(label, text string, width int) string {
	var b strings.Builder
	line := label
	for i, word := range strings.Fields(Printable(text)) {
		switch {
		case i == 0:
			line += word
		case ansi.StringWidth(line+" "+word) <= width:
			line += " " + word
		default:
			b.WriteString(line + "\n")
			line = strings.Repeat(" ", len(label)) + word
		}
	}
	return b.String() + line + "\n"
}
