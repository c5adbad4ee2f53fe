package sqlite

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// The header lists the last commit of each recent writer as NAME@REVISION,
// oldest first. A writer takes a new name after an uncertain commit, so that
// commit is listed if it happened, however many follow it.
const maxWriters = 64

func newWriterName() string { return newToken()[:10] }

func commitEntry(name string, revision uint64) string {
	return name + "@" + strconv.FormatUint(revision, 10)
}

func recordCommit(writers, name string, revision uint64) string {
	list := slices.DeleteFunc(strings.Fields(writers), func(entry string) bool { return strings.HasPrefix(entry, name) })
	list = append(list, commitEntry(name, revision))
	return strings.Join(list[max(0, len(list)-maxWriters):], " ")
}

func findCommit(writers, name string, revision uint64) (bool, error) {
	list := strings.Fields(writers)
	if found := slices.Contains(list, commitEntry(name, revision)); found || len(list) < maxWriters {
		return found, nil
	}
	_, text, _ := strings.Cut(list[0], "@")
	if oldest, err := strconv.ParseUint(text, 10, 64); err != nil || oldest > revision {
		return false, fmt.Errorf("revision %d is too old to resolve; check the affected messages instead: %w", revision, queue.ErrUnresolved)
	}
	return false, nil
}

// Resolve reports whether the uncertain commit u happened. It makes a commit of
// its own, which replaces what is left of a lost one in the log, so a crash
// cannot change the answer. Any handle of the store may call it, until 64 other
// handles have committed; then it returns queue.ErrUnresolved.
func (s operations) Resolve(ctx context.Context, u *queue.UncertainError) (committed bool, err error) {
	if u == nil {
		return false, fmt.Errorf("no commit to resolve: %w", queue.ErrInvalid)
	}
	name, ours := strings.CutPrefix(u.Commit, s.ID()+":")
	if !ours {
		return false, fmt.Errorf("commit %q does not belong to store %s: %w", u.Commit, s.ID(), queue.ErrInvalid)
	}
	w := s.db.writer
	err = w.submit(ctx, &call{force: true, op: &core.Op{Kind: core.Settle, Apply: func(*core.Tx) (err error) {
		committed, err = findCommit(w.tables.Writers, name, u.Revision)
		return err
	}}})
	if again, ok := errors.AsType[*queue.UncertainError](err); ok {
		err = again.Err // u is still the commit to ask about
	}
	return committed && err == nil, err
}
