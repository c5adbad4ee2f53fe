package ops

import (
	"regexp"
	"slices"
	"strings"
)

var (
	// commandRE matches what precedes a command's standard error.
	commandRE = regexp.MustCompile(`^.*?(exit status \d+|ended by signal [^:\n]+)[:\n]`)

	// pythonRE captures the first line after the frames of the last traceback.
	pythonRE = regexp.MustCompile(`^(?s:.*)\n  File .*(?:\n .*)*\n(\S.*)`)

	// In a command's output, exceptionRE matches the line that states the error, and
	// trailerRE the lines that runtimes print after it.
	exceptionRE = regexp.MustCompile(`^([\w.]*(Error|Exception)( \[\w+\])?|panic|fatal error|curl): `)
	trailerRE   = regexp.MustCompile(`^(\s|\PL*$|note: |Node\.js v|\(Use )`)
)

// OutputFollows is the second line of an error whose first line is its headline.
// The end of a command's standard error comes after it.
const OutputFollows = "end of stderr:"

// Headline returns the line of an error that says what went wrong. That is usually
// the first, but in a Python traceback or a command's output it comes near the end.
func Headline(text string) string {
	text = strings.TrimSpace(text)
	first, rest, multiline := strings.Cut(text, "\n")
	first = strings.TrimSpace(first)
	if !multiline || strings.HasPrefix(rest, OutputFollows) {
		return first
	}
	prefix := commandRE.FindString(text)
	line := first
	switch python := pythonRE.FindStringSubmatch(text); {
	case python != nil && prefix != "":
		line = python[1]
	case python != nil && strings.Contains(first, "Traceback"):
		prefix, _, _ = strings.Cut(first, "Traceback")
		line = python[1]
	case prefix != "":
		line = outputHeadline(strings.TrimSpace(text[len(prefix):]))
	case strings.ContainsAny(first[len(first)-1:], ":{["): // it only introduces the rest
		line = text
	}
	return strings.Join(strings.Fields(prefix+" "+line), " ")
}

func outputHeadline(output string) string {
	lines := strings.Split(output, "\n")
	slices.Reverse(lines)
	if i := slices.IndexFunc(lines, exceptionRE.MatchString); i >= 0 {
		return lines[i]
	}
	lines = slices.DeleteFunc(lines, trailerRE.MatchString)
	if len(lines) > 0 {
		return lines[0]
	}
	return output
}
