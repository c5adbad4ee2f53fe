//go:build unix

package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// maxCandidates limits the names listed in an ambiguity error.
const maxCandidates = 10

// A Matcher collects names that start or end with Given. An exact match wins.
type Matcher struct {
	Given   string
	matches []string
	exact   bool
}

func (m *Matcher) Add(name string) {
	switch {
	case m.exact:
	case name == m.Given:
		m.matches = []string{name}
		m.exact = true
	case len(m.matches) > maxCandidates || slices.Contains(m.matches, name):
	case strings.HasPrefix(name, m.Given) || strings.HasSuffix(name, m.Given):
		m.matches = append(m.matches, name)
	}
}

// Unique returns the only match. Otherwise it returns ErrNoMatch, or
// clierr.ErrAmbiguous with the candidates.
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
		shown = shown[:maxCandidates]
		more = " and more"
	}
	return "", fmt.Errorf("%s %q is %w %s%s", what, m.Given, clierr.ErrAmbiguous, strings.Join(shown, " "), more)
}

// ErrNoMatch is returned when no name matches.
var ErrNoMatch = errors.New("no match")

// A MatchMode selects which abbreviations a command accepts. Writes are
// stricter, because one user-chosen ID is often a prefix of another.
type MatchMode int

const (
	ForRead  MatchMode = iota // any unique prefix or suffix
	ForWrite                  // generated IDs only; see display.MinAbbreviation
)

// WithID calls do with id. If there is no such message, it expands id as an
// abbreviation and calls do again.
func WithID(ctx context.Context, sess *session.Session, s session.Store, how MatchMode, q, id string, do func(id string) error) error {
	err := ExplainMissing(ctx, sess, s, queue.Ref{Queue: q, ID: id}, do(id))
	missing := errors.Is(err, queue.ErrNotFound) || errors.Is(err, queue.ErrNotFailed) ||
		errors.Is(err, queue.ErrInvalid) && rules.CheckID(id) != nil
	if explained := clierr.DetailsOf(err).Run != ""; !missing || explained || rules.CheckQueue(q) != nil || !how.allows(id) {
		return clierr.With(err, clierr.Details{Queue: q, ID: id})
	}
	m := Matcher{Given: id}
	var listErr error
	if !errors.Is(err, queue.ErrNotFailed) { // otherwise only a failed message will do
		listErr = EachLive(ctx, s, q, "", func(e queue.Entry) { m.Add(e.ID) })
	}
	if listErr == nil && len(m.matches) == 0 {
		listErr = eachInState(ctx, s, q, queue.Failed, func(e queue.Entry) { m.Add(e.ID) })
	}
	if listErr != nil {
		return listErr
	}
	name, matchErr := expandName(sess, &m, how, err)
	if matchErr != nil {
		return clierr.With(matchErr, clierr.Details{Queue: q})
	}
	return clierr.With(ExplainMissing(ctx, sess, s, queue.Ref{Queue: q, ID: name}, do(name)), clierr.Details{Queue: q, ID: name})
}

func (how MatchMode) allows(given string) bool {
	return given != "" && (how == ForRead || len(given) >= display.MinAbbreviation)
}

// expandName returns m's unique match, or the error first if there is none.
func expandName(sess *session.Session, m *Matcher, how MatchMode, first error) (string, error) {
	if how == ForWrite && !slices.ContainsFunc(m.matches, isGeneratedID) {
		return "", first
	}
	name, err := m.Unique("ID")
	switch {
	case errors.Is(err, ErrNoMatch):
		return "", first
	case err != nil:
		return "", err
	}
	if how == ForRead && name != m.Given && !sess.JSON {
		sess.Note("short", "showing %s, the only ID that matches %q", name, m.Given)
	}
	return name, nil
}

// isGeneratedID reports whether name is a canonical UUIDv7.
func isGeneratedID(name string) bool {
	id, err := uuid.Parse(name)
	return err == nil && id.Version() == 7 && id.String() == name
}

// NamespaceOf returns a queue's failed namespace, or the default one on error.
func NamespaceOf(ctx context.Context, s session.Store, q string) string {
	st, err := s.Status(ctx, queue.StatusOptions{Queues: []string{q}})
	if err != nil {
		return ""
	}
	return st.Queues[q].FailedNamespace
}
