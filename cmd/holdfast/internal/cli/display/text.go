//go:build unix

package display

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Printable escapes unprintable characters so that s cannot control a terminal.
func Printable(s string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if strings.IndexFunc(s, unprintable) < 0 {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		if unprintable(r) {
			fmt.Fprintf(&b, "\\u%04x", r)
			continue
		}
		b.WriteRune(r)
	}
	return b.String()
}

func unprintable(r rune) bool { return !unicode.IsPrint(r) && r != '\u200d' } // ZWJ joins emoji

// TruncateRunes keeps the first limit runes of s, adding an ellipsis if it was
// longer.
func TruncateRunes(s string, limit int) string {
	n := 0
	for i := range s {
		if n == limit {
			return s[:i] + "…"
		}
		n++
	}
	return s
}

// Time formats t in local time with the name of the zone, or as "-" if it is zero.
func Time(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format("2006-01-02 15:04:05 MST")
}

// Plural formats a count and a noun, adding "s" unless n is 1.
func Plural(n int64, one string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %ss", n, one)
}

// Uint formats n in decimal.
func Uint(n uint64) string { return strconv.FormatUint(n, 10) }

// ShortAge formats a duration as one number and unit, such as 90s or 3h.
func ShortAge(d time.Duration) string {
	switch {
	case d < time.Second:
		return "0s" // clocks may differ: never a negative age
	case d < 2*time.Minute:
		return fmt.Sprintf("%ds", d/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return fmt.Sprintf("%dd", d/(24*time.Hour))
}
