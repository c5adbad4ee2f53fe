//go:build unix

package session

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"example.com/holdfast/queue"
)

// WarnMisspelled prints a note for each name that is not a queue but resembles
// one. The note is only a hint, so it is omitted with --json and on error.
func (sess *Session) WarnMisspelled(ctx context.Context, s Store, names ...string) {
	if sess.JSON || len(names) == 0 {
		return
	}
	named, err := s.Status(ctx, queue.StatusOptions{Queues: names})
	for _, name := range names {
		if err != nil || named.Queues[name] != (queue.QueueStatus{}) {
			continue
		}
		if similar := SimilarQueue(ctx, s, name); similar != "" {
			sess.Note("unknown_queue", "queue %s does not exist; did you mean %s?", name, similar)
		}
	}
}

// SimilarQueue returns an existing queue that name may be a misspelling of. It
// returns "" if name exists, if nothing is close, or on error.
func SimilarQueue(ctx context.Context, s Store, name string) string {
	st, err := s.Status(ctx, queue.StatusOptions{})
	if _, exists := st.Queues[name]; err != nil || exists {
		return ""
	}
	var matcher cobra.Command // for its edit distance
	for _, q := range slices.Sorted(maps.Keys(st.Queues)) {
		matcher.AddCommand(&cobra.Command{Use: q, Run: func(*cobra.Command, []string) {}})
	}
	for matcher.SuggestionsMinimumDistance = range min(2, len(name)/2) + 1 {
		if similar := matcher.SuggestionsFor(name); len(similar) > 0 {
			return similar[0]
		}
	}
	return ""
}

// DescribeImport explains a queue that has an unfinished import.
func (sess *Session) DescribeImport(name string) string {
	return fmt.Sprintf("%s is locked by an unfinished v1 import; repeat the import to finish it, or to undo it, run: %s",
		name, sess.Suggest("holdfast import-v1 --abandon --queue %s {store}", name))
}
