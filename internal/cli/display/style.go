//go:build unix

package display

import "golang.org/x/sys/unix"

// TerminalSize gives the columns and rows of a terminal; 0 where they cannot be known.
func TerminalSize(stream any) (width, height int) {
	f, ok := stream.(interface{ Fd() uintptr })
	if !ok {
		return 0, 0
	}
	ws, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0, 0
	}
	return int(ws.Col), int(ws.Row)
}

// A Style is how text stands out on a terminal.
type Style struct{ Plain, NoColor bool }

func (s Style) Bold(text string) string    { return s.with("1", text) }
func (s Style) Reverse(text string) string { return s.with("7", text) }

// Warn is for what needs the operator: red, or bold without colour.
func (s Style) Warn(text string) string {
	if s.NoColor {
		return s.Bold(text)
	}
	return s.with("31", text)
}

func (s Style) with(how, text string) string {
	if s.Plain || text == "" {
		return text
	}
	return "\x1b[" + how + "m" + text + "\x1b[0m"
}

// IsTerminal reports whether a stream is a terminal; /dev/null is none.
func IsTerminal(stream any) bool {
	f, ok := stream.(interface{ Fd() uintptr })
	if !ok {
		return false
	}
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}
