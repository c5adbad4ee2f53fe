//go:build unix

package display

import "golang.org/x/sys/unix"

// TerminalSize returns a terminal's columns and rows, or zeros if they are
// unknown.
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

// A Style highlights text with ANSI escape sequences.
type Style struct{ Plain, NoColor bool }

// Bold makes text bold.
func (s Style) Bold(text string) string { return s.with("1", text) }

// Reverse swaps the foreground and background colors.
func (s Style) Reverse(text string) string { return s.with("7", text) }

// Warn makes text red, or bold if color is disabled.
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

// IsTerminal reports whether stream is a terminal.
func IsTerminal(stream any) bool {
	f, ok := stream.(interface{ Fd() uintptr })
	if !ok {
		return false
	}
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}
