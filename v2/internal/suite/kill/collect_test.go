//go:build unix

package kill

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/storetest"
)

// enqueueKillPoints exceeds the operations of an enqueue, so that some enqueues
// finish.
const enqueueKillPoints = 18

// Each enqueue is killed at a different operation. Collect deletes what they
// leave and no accepted message.
func TestCollectAfterKilledEnqueues(t *testing.T) {
	t.Parallel()
	kills := 8 // enough to reach a commit
	if testrun.Exhaustive() && !testing.Short() && !testrun.RaceDetector() {
		kills = 200
	}
	s, dir := storetest.New(t, nil)
	var stored, interrupted []string
	died := 0
	for i := 0; died < kills; i++ {
		id := fmt.Sprint("k", i)
		step := history.Step{Op: history.Enqueue, Queue: "mail", IDs: []string{id}}
		when := []string{"before", "after"}[i%2]
		p := testrun.StartRole(t, "die at", dir, when, fmt.Sprint(1+(i*7/2)%enqueueKillPoints), storetest.JSONOf(step))
		lines, err := p.Rest()
		switch {
		case err == nil && len(lines) == 1:
		case testrun.KilledBy(err) == syscall.SIGKILL && len(lines) == 0:
			died++
		default:
			t.Fatalf("enqueue %d: %v %q", i, err, lines)
		}
		if testrun.KilledBy(err) == syscall.SIGKILL {
			recoverAfterKill(t, s, p.Cmd.Process.Pid)
		}
		_, shown := s.Show(t.Context(), queue.Ref{Queue: "mail", ID: id})
		switch {
		case shown == nil:
			stored = append(stored, id)
		case errors.Is(shown, queue.ErrNotFound) && err != nil:
			interrupted = append(interrupted, id)
		default:
			t.Fatalf("enqueue %d: acknowledged %v, show %v", i, err == nil, shown)
		}
	}
	r, err := filestore.Of(s).Verify(t.Context(), filestore.VerifyOptions{})
	if err != nil || !r.OK || r.Orphans > int64(len(interrupted)) {
		t.Errorf("verify after %d interrupted enqueues: %+v %v", len(interrupted), r, err)
	}
	if len(stored) == 0 || len(interrupted) == 0 || r.Orphans == 0 {
		t.Errorf("%d stored, %d interrupted, %d orphans: too few", len(stored), len(interrupted), r.Orphans)
	}
	c, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{DryRun: true}) // a real run also repacks
	if err != nil || c.Objects != r.Orphans || c.Bytes != r.OrphanBytes || c.LiveObjects != r.Objects || len(c.Kept) > 0 {
		t.Errorf("collect: %+v, %v; want the orphans of %+v", c, err, r)
	}
	mustDo(t, second(filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{})))
	storetest.MustBeClean(t, s, 0, 0)
	for _, id := range interrupted {
		if _, err := history.Perform(t.Context(), s, history.Step{Op: history.Enqueue, Queue: "mail", IDs: []string{id}}); err != nil {
			t.Error(err)
		}
	}
	got := map[string]bool{}
	for _, d := range mustClaim(t, s, "mail", queue.ClaimOptions{Max: len(stored) + len(interrupted) + 1}) {
		if got[d.Receipt.ID] = true; string(d.Payload) != string(storetest.PayloadOf(d.Receipt.ID)) {
			t.Errorf("%s: %s", d.Receipt.ID, d.Payload)
		}
	}
	for _, id := range append(stored, interrupted...) {
		if !got[id] {
			t.Errorf("%s is gone", id)
		}
	}
	t.Logf("%d killed: %d committed, %d not, %d orphans", died, len(stored), len(interrupted), r.Orphans)
}
