//go:build unix

package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// maxCandidates bounds how many names an ambiguous one is answered with.
const maxCandidates = 10

// A Matcher collects the names that begin or end with what was given. The whole
// name itself beats any that only contain it.
type Matcher struct {
	Given   string
	matches []string
	exact   bool
}

func (m *Matcher) Add(name string) {
	switch {
	case m.exact:
	case name == m.Given:
		m.matches, m.exact = []string{name}, true
	case len(m.matches) > maxCandidates || slices.Contains(m.matches, name):
	case strings.HasPrefix(name, m.Given) || strings.HasSuffix(name, m.Given):
		m.matches = append(m.matches, name)
	}
}

// Unique gives the name that fits, none when nothing does, and errAmbiguous with
// the candidates when several do.
func (m *Matcher) Unique(what string) (string, error) {
	switch len(m.matches) {
	case 0:
		return "", ErrNoMatch
	case 1:
		return m.matches[0], nil
	}
	shown := m.matches
	more := ""
	if len(shown) > maxCandidates {
		shown, more = shown[:maxCandidates], " and more"
	}
	return "", fmt.Errorf("%s %q: %w: %s%s", what, m.Given, clierr.ErrAmbiguous, strings.Join(shown, " "), more)
}

// ErrNoMatch says that nothing fits; the caller knows the error to give.
var ErrNoMatch = errors.New("no name fits")

// A MatchMode says what a command takes for a name that was not given whole.
type MatchMode int

const (
	ForRead  MatchMode = iota // whatever one name alone begins or ends with; told on stderr
	ForWrite                  // a generated ID, given by at least minShort characters
)

// WithID runs do for an ID, and if there is no such message, for the one live ID
// of the queue that it may be short for.
func WithID(ctx context.Context, sess *session.Session, s session.Store, how MatchMode, q, id string, do func(id string) error) error {
	err := do(id)
	if !errors.Is(err, queue.ErrNotFound) && !errors.Is(err, queue.ErrInvalidName) || queue.CheckQueue(q) != nil || !how.allows(id) {
		return clierr.With(err, clierr.Details{Queue: q, ID: id})
	}
	m := Matcher{Given: id}
	listErr := EachLive(ctx, s, q, "", func(e queue.Entry) { m.Add(e.ID) })
	if listErr != nil {
		return listErr
	}
	name, matchErr := expandName(sess, &m, how, err, "ID")
	if matchErr != nil {
		return clierr.With(matchErr, clierr.Details{Queue: q})
	}
	return clierr.With(do(name), clierr.Details{Queue: q, ID: name})
}

// WithFailed is withID for the name of a failed message of a namespace.
func WithFailed(ctx context.Context, sess *session.Session, s session.Store, how MatchMode, space, name string, do func(name string) error) error {
	err := do(name)
	if errors.Is(err, queue.ErrNotFailed) {
		err = suggestNamespace(ctx, sess, s, space, name, err)
	}
	if !errors.Is(err, queue.ErrNotFailed) && !errors.Is(err, queue.ErrInvalidName) || !how.allows(name) {
		return clierr.With(err, clierr.Details{FailedName: name, Namespace: space})
	}
	m := Matcher{Given: name}
	listErr := EachFailed(ctx, s, queue.FailedFilter{Namespace: space}, func(e queue.Entry) { m.Add(e.FailedName) })
	if listErr != nil {
		return listErr
	}
	fit, matchErr := expandName(sess, &m, how, err, "failed name")
	if matchErr != nil {
		return clierr.With(matchErr, clierr.Details{Namespace: space, Run: "holdfast failed ls{space} --dir {dir}"})
	}
	return clierr.With(do(fit), clierr.Details{FailedName: fit, Namespace: space})
}

func (how MatchMode) allows(given string) bool {
	return given != "" && (how == ForRead || len(given) >= display.MinAbbreviation)
}

// expandName gives the name that the one given is short for. None: the first answer
// stands.
func expandName(sess *session.Session, m *Matcher, how MatchMode, first error, what string) (string, error) {
	if how == ForWrite && !slices.ContainsFunc(m.matches, isGeneratedID) {
		return "", first
	}
	name, err := m.Unique(what)
	switch {
	case errors.Is(err, ErrNoMatch):
		return "", first
	case err != nil:
		return "", err
	}
	if how == ForRead && name != m.Given && !sess.JSON {
		sess.Note("short", "showing %s, the only %s that fits %q", name, what, m.Given)
	}
	return name, nil
}

// isGeneratedID reports whether a name is an ID as enqueue makes them.
func isGeneratedID(name string) bool {
	id, err := uuid.Parse(name)
	return err == nil && id.Version() == 7 && id.String() == name
}

// suggestNamespace adds to the error for a failed name that is not in a namespace that it is
// in another one, which a queue of the store uses. A purge is shown first.
func suggestNamespace(ctx context.Context, sess *session.Session, s session.Store, space, name string, err error) error {
	st, statusErr := s.Status(ctx, queue.StatusOptions{})
	if statusErr != nil {
		return err
	}
	others := map[string]bool{"": true}
	for _, q := range st.Queues {
		others[q.FailedNamespace] = true
	}
	delete(others, space)
	for _, other := range slices.Sorted(maps.Keys(others)) {
		if _, no := s.ShowFailed(ctx, name, queue.FailedFilter{Namespace: other}); no != nil && !errors.Is(no, queue.ErrDamaged) {
			continue
		}
		where, flag := "the store's common namespace", ""
		if other != "" {
			where, flag = "the namespace "+other, " --namespace "+display.ShellQuote(other)
		}
		run := sess.Command
		if run == "holdfast failed purge" {
			run = "holdfast failed show"
		}
		return clierr.With(fmt.Errorf("%w; there is one in %s", err, where), clierr.Details{FailedName: name, Run: run + " {name}" + flag + " --dir {dir}"})
	}
	return err
}

// NamespaceOf gives the namespace in which messages of a queue that fail are kept, to
// name it in a hint. Without an answer it is the default one.
func NamespaceOf(ctx context.Context, s session.Store, q string) string {
	st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{q}})
	if err != nil {
		return ""
	}
	return st.Queues[q].FailedNamespace
}
