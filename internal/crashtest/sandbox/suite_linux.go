package sandbox

import (
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// A Suite is all tests of a package, to be run under a filter.
type Suite struct {
	// Dir is the working directory of the tests. Empty: the caller's.
	Dir string
	// Exclude maps -test.skip patterns to the reasons for them.
	Exclude map[string]string
	// Skips lists substrings of acceptable skip messages, besides
	// StartsProcess's.
	Skips []string
	// Only is the -test.run pattern. Empty runs all tests.
	Only string
}

// Run runs a test binary with -test.short under a filter. It returns nil if
// every test passed or was skipped for an accepted reason.
func (s Suite) Run(t *testing.T, l *Launcher, how Confinement, path string) error {
	t.Helper()
	listed, err := exec.CommandContext(t.Context(), path, "-test.list=.").Output()
	if err != nil {
		t.Fatal(err)
	}
	only := s.Only
	if only == "" {
		only = "."
	}
	excluded := slices.Sorted(maps.Keys(s.Exclude))
	cmd := l.Command(t, how, path, "-test.v=test2json", "-test.short", "-test.timeout=10m",
		"-test.run="+only, "-test.skip="+strings.Join(excluded, "|"))
	cmd.Dir = s.Dir
	out, err := cmd.CombinedOutput()
	r := parse(string(out))
	t.Logf("%s: %s", how, r.summary(s))
	return r.check(s, how, tests(string(listed)), err)
}

// tests parses -test.list output, dropping benchmarks.
func tests(list string) []string {
	return slices.DeleteFunc(strings.Fields(list), func(name string) bool { return strings.HasPrefix(name, "Benchmark") })
}

// result is parsed test output, keyed by full test name.
type result struct {
	ended    map[string]string // PASS, SKIP, FAIL
	lastLine map[string]string // the last line of each
	text     string
}

// mark prefixes the status lines of -test.v=test2json.
const mark = "\x16"

var statusLine = regexp.MustCompile(`^(?:=== (?:RUN|CONT|NAME|PAUSE) +(\S+)|--- (PASS|SKIP|FAIL): (\S+) \(.*)$`)

func parse(text string) result {
	r := result{map[string]string{}, map[string]string{}, strings.ReplaceAll(text, mark, "")}
	current := ""
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		lastLine, event, marked := strings.Cut(line, mark)
		lastLine = strings.TrimSpace(lastLine)
		if lastLine != "" {
			r.lastLine[current] = lastLine
		}
		if !marked {
			continue
		}
		if m := statusLine.FindStringSubmatch(strings.TrimSpace(event)); m != nil {
			current = m[1]
			if m[2] != "" {
				r.ended[m[3]] = m[2]
			}
		}
	}
	return r
}

// why returns a test's skip message.
func (r result) why(name string) string {
	_, why, _ := strings.Cut(r.lastLine[name], ": ")
	return why
}

// check checks that the expected tests ran and passed.
func (r result) check(s Suite, how Confinement, listed []string, err error) error {
	if err != nil {
		return fmt.Errorf("under %s: %w%s%s", how, err, r.failed(), r.trapped())
	}
	var errs []error
	wrong := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	excluded := map[string]bool{}
	for _, pattern := range slices.Sorted(maps.Keys(s.Exclude)) {
		name, sub, below := strings.Cut(pattern, "/")
		name = strings.Trim(name, "^$")
		if !slices.Contains(listed, name) {
			wrong("%s is not a test: it cannot be excluded", name)
		}
		if !below || sub == "" {
			excluded[name] = true
		}
	}
	only, err := regexp.Compile(s.Only)
	if err != nil {
		return err
	}
	passed := 0
	for _, name := range listed {
		switch ended := r.ended[name]; {
		case excluded[name] || !only.MatchString(name):
			if ended != "" {
				wrong("%s was run", name)
			}
		case ended == "PASS":
			passed++
		case ended == "SKIP":
			if !s.mayBeSkipped(r.why(name)) {
				wrong("%s was skipped for an unexpected reason: %q", name, r.why(name))
			}
		default:
			wrong("%s did not finish: %q", name, ended)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.ended)) {
		if strings.Contains(name, "/") && r.ended[name] == "SKIP" && !s.mayBeSkipped(r.why(name)) {
			wrong("%s was skipped for an unexpected reason: %q", name, r.why(name))
		}
	}
	if passed == 0 {
		wrong("no test passed")
	}
	return errors.Join(errs...)
}

// failed lists the failed tests with their last output lines.
func (r result) failed() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(r.ended)) {
		if r.ended[name] == "FAIL" {
			fmt.Fprintf(&b, "\n%s: %s", name, r.lastLine[name])
		}
	}
	return b.String()
}

func (s Suite) mayBeSkipped(why string) bool {
	return why == testrun.StartsProcessReason || slices.ContainsFunc(s.Skips, func(part string) bool { return strings.Contains(why, part) })
}

// summary counts passed top-level tests and lists skipped ones.
func (r result) summary(s Suite) string {
	passed := 0
	skipped := map[string][]string{}
	for name, ended := range r.ended {
		switch {
		case ended == "SKIP":
			skipped[r.why(name)] = append(skipped[r.why(name)], name)
		case ended == "PASS" && !strings.Contains(name, "/"):
			passed++
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%d tests passed", passed)
	for _, why := range slices.Sorted(maps.Keys(skipped)) {
		slices.Sort(skipped[why])
		fmt.Fprintf(&b, "\n%d skipped: %s\n\t%s", len(skipped[why]), why, strings.Join(skipped[why], "\n\t"))
	}
	for _, pattern := range slices.Sorted(maps.Keys(s.Exclude)) {
		fmt.Fprintf(&b, "\nexcluded: %s: %s", pattern, s.Exclude[pattern])
	}
	return b.String()
}
