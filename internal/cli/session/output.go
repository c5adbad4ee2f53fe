//go:build unix

package session

import (
	"bufio"
	"fmt"
	"strings"

	"example.com/holdfast/internal/cli/display"
)

func (sess *Session) Printf(format string, args ...any) { fmt.Fprintf(sess.Out, format, args...) }

// PrintJSON writes v as one line, with <>& as themselves.
func (sess *Session) PrintJSON(v any) {
	sess.Out.Write(display.JSON(v))
	sess.Out.WriteByte('\n')
}

// PrintJSONPayload writes v, an object with at least one field, as one line with
// the payload as its last field. The payload's bytes never pass an encoder:
// digits and escapes stay as they are.
func (sess *Session) PrintJSONPayload(v any, payload []byte) {
	line := display.JSON(v)
	line = append(line[:len(line)-1], `,"payload":`...)
	if len(payload) == 0 {
		line = append(line, "null"...)
	}
	sess.Out.Write(append(display.AppendCompact(line, payload), "}\n"...))
}

// Confirm asks on the terminal.
func (sess *Session) Confirm(question string) bool {
	sess.Out.Flush()
	fmt.Fprintf(sess.Stderr, "%s [y/N] ", question)
	answer, _ := bufio.NewReader(sess.In).ReadString('\n')
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes"
}

func (sess *Session) PrintField(name, format string, args ...any) {
	sess.Printf("  %-11s %s\n", name, display.Printable(fmt.Sprintf(format, args...)))
}

// Style gives none where stdout is no terminal, and no colour where NO_COLOR says so.
func (sess *Session) Style() display.Style {
	return display.Style{Plain: !sess.IsTerminal(sess.Stdout) || sess.Env("TERM") == "dumb", NoColor: sess.Env("NO_COLOR") != ""}
}

// Progress gives what tells people on a terminal how many bytes are done, and what wipes
// that out again; nil and a no-op for others.
func (sess *Session) Progress() (tell func(done, total int64), over func()) {
	if sess.JSON || !sess.IsTerminal(sess.Stderr) {
		return nil, func() {}
	}
	last := int64(-1)
	tell = func(done, total int64) {
		if done>>20 != last {
			last = done >> 20
			fmt.Fprintf(sess.Stderr, "\r%d of %d MiB\x1b[K", last, total>>20)
		}
	}
	return tell, func() { fmt.Fprint(sess.Stderr, "\r\x1b[K") }
}
