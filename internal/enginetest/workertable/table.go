// Package workertable reads testdata/worker-scenarios.txt, the rules that all
// workers share, and runs its scenarios against a worker. The format is described
// in docs/internals/testing.md. The Node client's tests have a second runner.
//
// It does not import package worker, whose own tests use it.
package workertable

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A Scenario is one row of the table.
type Scenario struct {
	Name     string
	Quick    bool     // a runner that samples the scenarios includes this one
	features []string // of the worker that runs it
	lines    []line
}

// A line has the form "VERB WORDS: ACTION, ACTION => WORDS". Only the verb is
// required.
type line struct {
	number int
	verb   string
	words  []string
	job    []Action
	want   []string
}

// An Action is one thing that a job does: a verb and its arguments.
type Action []string

// Load returns the scenarios for which the named worker has the features. root is
// the path of the repository.
func Load(t testing.TB, root, worker string) []Scenario {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "testdata", "worker-scenarios.txt"))
	if err != nil {
		t.Fatal(err)
	}
	scenarios, err := Parse(string(text), worker)
	if err != nil {
		t.Fatal(err)
	}
	return scenarios
}

// Parse is like Load for the text of a table. A scenario that no worker could
// run is an error.
func Parse(text, worker string) ([]Scenario, error) {
	features := map[string][]string{}
	var scenarios []Scenario
	var current *Scenario // nil while a scenario is skipped
	for i, source := range strings.Split(text, "\n") {
		source = strings.TrimSpace(source)
		if source == "" || source[0] == '#' {
			continue
		}
		l := parseLine(i+1, source)
		switch {
		case l.verb == "worker":
			features[l.words[0]] = l.words[1:]
		case l.verb == "scenario":
			name := strings.TrimPrefix(source, "scenario ")
			scenarios = append(scenarios, Scenario{Name: name, features: features[worker]})
			current = &scenarios[len(scenarios)-1]
		case current == nil:
		case l.verb == "quick":
			current.Quick = true
		case l.verb == "needs":
			if !anyHasAll(features, l.words) {
				return nil, fmt.Errorf("line %d: no worker has all of %q", l.number, l.words)
			}
			if !hasAll(features[worker], l.words) {
				scenarios = scenarios[:len(scenarios)-1]
				current = nil
			}
		default:
			current.lines = append(current.lines, l)
		}
	}
	if _, listed := features[worker]; !listed {
		return nil, errors.New("the table does not list the worker " + worker)
	}
	return scenarios, nil
}

func hasAll(features, needed []string) bool {
	return !slices.ContainsFunc(needed, func(f string) bool { return !slices.Contains(features, f) })
}

func anyHasAll(workers map[string][]string, needed []string) bool {
	for _, features := range workers {
		if hasAll(features, needed) {
			return true
		}
	}
	return false
}

func parseLine(number int, source string) line {
	source, want, _ := strings.Cut(source, " => ")
	head, job, hasJob := strings.Cut(source, ": ")
	first := words(head)
	l := line{number: number, verb: first[0], words: first[1:], want: words(want)}
	if hasJob {
		for action := range strings.SplitSeq(job, ", ") {
			l.job = append(l.job, words(action))
		}
	}
	return l
}

var wordPattern = regexp.MustCompile(`(?:[^\s"]|"[^"]*")+`)

// words splits text at the spaces outside double quotes, and removes the quotes.
func words(text string) []string {
	found := wordPattern.FindAllString(text, -1)
	for i, word := range found {
		found[i] = strings.ReplaceAll(word, `"`, "")
	}
	return found
}

// fields converts words of the form NAME=VALUE.
func fields(words []string) map[string]string {
	values := map[string]string{}
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		values[name] = value
	}
	return values
}

// Envelope converts the words "ID NAME=VALUE..." to a message in the JSON form
// of the HTTP API.
func Envelope(words []string) []byte {
	message := map[string]any{"id": words[0], "payload": 1}
	for name, value := range fields(words[1:]) {
		message[name] = value
		if json.Valid([]byte(value)) {
			message[name] = json.RawMessage(value)
		}
	}
	text, _ := json.Marshal(message) // every value is valid JSON
	return text
}
