//go:build unix

package session

import (
	"bufio"
	"fmt"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
)

// Printf writes to buffered stdout. Flush reports write errors.
func (sess *Session) Printf(format string, args ...any) { fmt.Fprintf(sess.Out, format, args...) }

// PrintJSON writes v as one line without HTML escaping.
func (sess *Session) PrintJSON(v any) {
	sess.Out.Write(display.JSON(v))
	sess.Out.WriteByte('\n')
}

// PrintJSONPayload writes v, a non-empty object, with payload as its last
// field. The payload is not re-encoded, so its numbers and escapes are
// preserved.
func (sess *Session) PrintJSONPayload(v any, payload []byte) {
	line := display.JSON(v)
	line = append(line[:len(line)-1], `,"payload":`...)
	if len(payload) == 0 {
		line = append(line, "null"...)
	}
	sess.Out.Write(append(display.AppendCompact(line, payload), "}\n"...))
}

// Confirm asks a yes-or-no question. The default is no.
func (sess *Session) Confirm(question string) bool {
	sess.Out.Flush()
	fmt.Fprintf(sess.Stderr, "%s [y/N] ", question)
	answer, _ := bufio.NewReader(sess.In).ReadString('\n') // on error, use what was read
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes"
}

// PrintField prints an indented name and an escaped value, which may have
// several lines.
func (sess *Session) PrintField(name, format string, args ...any) {
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		sess.Printf("  %-11s %s\n", name, display.Printable(strings.ReplaceAll(line, "\t", "    ")))
		name = ""
	}
}

// PrintFields prints the fields that have a value.
func (sess *Session) PrintFields(fields [][2]string) {
	for _, f := range fields {
		if f[1] != "" {
			sess.PrintField(f[0], "%s", f[1])
		}
	}
}

// Style returns the style for stdout, honoring TERM and NO_COLOR.
func (sess *Session) Style() display.Style {
	return display.Style{Plain: !sess.IsTerminal(sess.Stdout) || sess.Env("TERM") == "dumb", NoColor: sess.Env("NO_COLOR") != ""}
}

// Progress returns functions that update and clear a byte counter on stderr.
// With --json or without a terminal, the first is nil and the second does
// nothing.
func (sess *Session) Progress() (update func(done, total int64), finish func()) {
	if sess.JSON || !sess.IsTerminal(sess.Stderr) {
		return nil, func() {}
	}
	last := int64(-1)
	update = func(done, total int64) {
		if done>>20 != last {
			last = done >> 20
			fmt.Fprintf(sess.Stderr, "\r%d of %d MiB\x1b[K", last, total>>20)
		}
	}
	return update, func() { fmt.Fprint(sess.Stderr, "\r\x1b[K") }
}
