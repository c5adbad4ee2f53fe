//go:build unix

package demo

import (
	"fmt"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
)

// heading starts the next numbered step.
func (d *demo) heading(text string) {
	d.steps++
	d.print("\n")
	d.paragraph(fmt.Sprintf("%d. ", d.steps), text)
}

// narrate adds a paragraph to the current step.
func (d *demo) narrate(format string, args ...any) {
	d.paragraph("   ", fmt.Sprintf(format, args...))
}

// suggest prints advice, followed by commands that are never wrapped.
func (d *demo) suggest(advice string, commands ...string) {
	d.print("\n")
	d.paragraph("", advice)
	for _, command := range commands {
		d.print("  " + command + "\n")
	}
}

func (d *demo) paragraph(label, text string) {
	d.print(display.Paragraph(label, text, display.TextWidth(d.sess.Stdout)))
}

func (d *demo) print(text string) {
	if !d.sess.JSON {
		d.sess.Printf("%s", text)
		d.sess.Out.Flush() // cli.Run reports write errors
	}
}
