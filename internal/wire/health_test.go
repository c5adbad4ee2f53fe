package wire

import (
	"testing"

	"example.com/holdfast/queue"
)

func TestRemediesNameTheStore(t *testing.T) {
	for remedy, want := range map[string]string{
		"holdfast recover":                          "holdfast recover --dir '$1'",
		"run holdfast reap q or holdfast work q":    "run holdfast reap --dir '$1' q or holdfast work --dir '$1' q",
		"run holdfast collect, then holdfast top":   "run holdfast collect --dir '$1', then holdfast top --dir '$1'",
		"run holdfast resume holdfast to continue":  "run holdfast resume --dir '$1' holdfast to continue",
		"check that /srv/holdfast is mounted":       "check that /srv/holdfast is mounted",
		"wait for holdfast copy, or run it again":   "wait for holdfast copy, or run it again",
		"start a worker (holdfast work q -- THING)": "start a worker (holdfast work --dir '$1' q -- THING)",
	} {
		h := queue.Health{Findings: []queue.Finding{{Remedy: remedy}}}
		if got := HealthOf(h, "--dir '$1'").Findings[0].Remedy; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
