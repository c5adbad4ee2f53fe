package rules

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// CheckCursor returns ErrInvalid unless s is valid UTF-8 of at most
// [MaxCursorBytes].
func CheckCursor(s string) error {
	if len(s) > MaxCursorBytes {
		return fmt.Errorf("cursor has %d bytes, the limit is %d: %w", len(s), MaxCursorBytes, ErrTooLarge)
	}
	if !utf8.ValidString(s) {
		return fmt.Errorf("cursor is not valid UTF-8: %w", ErrInvalid)
	}
	return nil
}

// CheckNamespace returns ErrInvalid unless name is empty or a valid queue name.
func CheckNamespace(name string) error {
	if name == "" {
		return nil
	}
	if err := CheckQueue(name); err != nil {
		return fmt.Errorf("a namespace is named like a queue: %w", err)
	}
	return nil
}

// CutError prepares s for storage as a last error. It replaces invalid UTF-8
// and truncates to [MaxErrorBytes] at a rune boundary.
func CutError(s string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if len(s) <= MaxErrorBytes {
		return s
	}
	most := MaxErrorBytes
	for !utf8.RuneStart(s[most]) {
		most--
	}
	return strings.Clone(s[:most]) // a cached record must not keep all of s in memory
}
