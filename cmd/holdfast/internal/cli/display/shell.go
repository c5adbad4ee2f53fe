//go:build unix

package display

import (
	"fmt"
	"regexp"
	"strings"
)

var plainWord = regexp.MustCompile(`^[\w/.:+,@%-][\w/.:+,@%~=-]*$`)

// ShellQuote returns s as one word for a POSIX shell. Characters that are unsafe
// to print are left for printf to produce.
func ShellQuote(s string) string {
	body := strings.TrimRight(s, "\n") // a command substitution would drop these
	switch {
	case plainWord.MatchString(s) && !strings.Contains(s, "=~"):
		return s
	case Printable(body) == body:
		return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
	case body != s:
		return ShellQuote(body) + ShellQuote(s[len(body):])
	}
	var escaped []byte
	for _, c := range []byte(s) {
		if plainWord.Match([]byte{c}) {
			escaped = append(escaped, c)
		} else {
			escaped = fmt.Appendf(escaped, `\0%03o`, c)
		}
	}
	return `"$(printf %b '` + string(escaped) + `')"`
}

// ShellJoin quotes words and joins them with spaces.
func ShellJoin(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = ShellQuote(word)
	}
	return strings.Join(quoted, " ")
}
