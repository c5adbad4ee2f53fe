//go:build unix

package session

import (
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"

	"example.com/holdfast/engine/storeurl"
)

var urlInArgument = regexp.MustCompile(`(?s)\w:/.*`)

// minTruncated is the shortest part of a URL that counts as a truncated echo. A
// shorter match may be another URL that starts alike.
const minTruncated = 24

// Redact removes from an error text the credentials of every URL on the command
// line. A misplaced URL is echoed by whatever rejects it, possibly quoted,
// cleaned as a path or truncated.
func (sess *Session) Redact(text string) string {
	var echo, replacement string // the longest match
	for _, arg := range sess.Args {
		if given := sess.StoreFlag + sess.DirFlag; given != "" && sess.URL.Path() != "" && strings.TrimPrefix(arg, "--store=") == given {
			continue // a valid local path, such as sqlite:/home/me@work/queue.db
		}
		url := urlInArgument.FindString(arg)
		quoted := strconv.Quote(url)
		for _, form := range []string{url, quoted[1 : len(quoted)-1], path.Clean(url), strings.ReplaceAll(url, "'", `'\''`)} {
			found := longestPrefixIn(text, form)
			safe := storeurl.Redact(form)
			if len(found) > len(echo) && len(found) >= min(len(form), minTruncated) && !strings.HasPrefix(safe, found) {
				echo = found
				replacement = safe
			}
		}
	}
	if echo == "" {
		return text
	}
	before, after, _ := strings.Cut(text, echo)
	return sess.Redact(before) + replacement + sess.Redact(after)
}

// longestPrefixIn returns the longest prefix of s that text contains.
func longestPrefixIn(text, s string) string {
	n := 0
	for n < len(s) && strings.Contains(text, s[:n+1]) {
		n++
	}
	return s[:n]
}

// HelpWriter returns stdout for cobra, which echoes an unknown help topic.
func (sess *Session) HelpWriter() io.Writer { return helpWriter{sess} }

type helpWriter struct{ sess *Session }

func (w helpWriter) Write(p []byte) (int, error) {
	if _, err := w.sess.Out.WriteString(w.sess.Redact(string(p))); err != nil {
		return 0, err
	}
	return len(p), nil
}
