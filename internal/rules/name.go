package rules

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// MaxNameBytes limits an ID, a key, a label and each component of a queue name.
const MaxNameBytes = 128

// MaxQueueBytes limits a whole queue name.
const MaxQueueBytes = 1024

// reserved lists the control file names of systems that mount queues as
// directories, such as QueueFS. A queue name must not end in one.
var reserved = []string{"enqueue", "dequeue", "peek", "size", "status", "messages", "clear", "ack"}

// CheckID returns ErrInvalid unless id is a valid message ID. An ID matches
// [A-Za-z0-9._-]+ and has at most [MaxNameBytes] bytes. It must not begin or
// end with a dot, or be a Windows device name.
func CheckID(id string) error { return CheckComponent("ID", id) }

// CheckQueue returns ErrInvalid unless name is one or more valid IDs joined
// by slashes. Ignoring case, the last must not be enqueue, dequeue, peek, size,
// status, messages, clear or ack.
func CheckQueue(name string) error {
	if len(name) > MaxQueueBytes {
		return fmt.Errorf("queue name has %d bytes, the limit is %d: %w", len(name), MaxQueueBytes, ErrInvalid)
	}
	what, last := "queue name", ""
	if strings.Contains(name, "/") {
		what = "queue name component"
	}
	for part := range strings.SplitSeq(name, "/") {
		if part == "" && name != "" {
			return fmt.Errorf("queue name %q must not have a leading, trailing or double slash: %w", name, ErrInvalid)
		}
		if err := CheckComponent(what, part); err != nil {
			return err
		}
		last = part
	}
	for _, word := range reserved {
		if strings.EqualFold(last, word) {
			return fmt.Errorf("queue name %q must not end in the reserved word %q: %w", name, word, ErrInvalid)
		}
	}
	return nil
}

// CheckFailedName returns ErrInvalid unless name is an ID or ID~generation.
// Engines use the second form when the first is taken.
func CheckFailedName(name string) error {
	id, generation, generated := strings.Cut(name, "~")
	if err := CheckComponent("failed name", id); err != nil {
		return err
	}
	if generated {
		return CheckComponent("failed name", generation)
	}
	return nil
}

// CheckText validates a key or label, which the error calls what. It returns
// ErrInvalid unless s is at most [MaxNameBytes] bytes of UTF-8 without
// control characters. That includes non-ASCII ones: U+009B starts an escape
// sequence on some terminals.
func CheckText(what, s string) error {
	if len(s) > MaxNameBytes {
		return fmt.Errorf("%s has %d bytes, the limit is %d: %w", what, len(s), MaxNameBytes, ErrInvalid)
	}
	if !utf8.ValidString(s) {
		return fmt.Errorf("%s is not valid UTF-8: %w", what, ErrInvalid)
	}
	for _, r := range s {
		if unicode.IsControl(r) {
			return fmt.Errorf("%s contains the control character %U: %w", what, r, ErrInvalid)
		}
	}
	return nil
}

// CheckComponent is like CheckID for a name that the error calls what.
func CheckComponent(what, s string) error {
	switch {
	case s == "":
		return fmt.Errorf("%s must not be empty: %w", what, ErrInvalid)
	case len(s) > MaxNameBytes:
		return fmt.Errorf("%s has %d bytes, the limit is %d: %w", what, len(s), MaxNameBytes, ErrInvalid)
	case s[0] == '.':
		return fmt.Errorf("%s %q must not begin with a dot: %w", what, s, ErrInvalid)
	case s[len(s)-1] == '.':
		return fmt.Errorf("%s %q must not end with a dot: %w", what, s, ErrInvalid)
	}
	for i := range len(s) {
		if !NameByte(s[i]) {
			return fmt.Errorf("%s %q may contain only ASCII letters, digits, dots, underscores and hyphens: %w", what, s, ErrInvalid)
		}
	}
	if isDevice(s) {
		return fmt.Errorf("%s %q is a reserved device name on Windows: %w", what, s, ErrInvalid)
	}
	return nil
}

// NameByte reports whether an ID may contain c.
func NameByte(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '.' || c == '_' || c == '-'
}

// isDevice reports whether Windows would read s as a device: CON, PRN, AUX, NUL,
// COM0-9 and LPT0-9, in any case and with any extension.
func isDevice(s string) bool {
	base, _, _ := strings.Cut(s, ".")
	if len(base) > len("COM1") {
		return false
	}
	base = strings.ToUpper(base)
	switch base {
	case "CON", "PRN", "AUX", "NUL":
		return true
	}
	return len(base) == 4 && (base[:3] == "COM" || base[:3] == "LPT") && '0' <= base[3] && base[3] <= '9'
}
