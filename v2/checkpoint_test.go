//go:build unix

package holdfast_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// The latest checkpoint shares its object with a payload that is gone, so the
// collection has to move it.
func TestCollectKeepsOnlyTheLatestCheckpoint(t *testing.T) {
	s, dir := storetest.New(t, storetest.Options(seam.Options{Index: index.TinyConfig}))
	ctx := t.Context()
	mustEnqueue(t, s, "mail", queue.Message{ID: "a", Payload: []byte("1")})
	r := mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt
	mustDo(t, s.SaveCheckpoint(ctx, r, []byte(`"older"`)))
	large := queue.Message{Payload: []byte(strings.Repeat("2", disk.SmallPayload))}
	mustDo(t, second(s.Update(ctx, queue.CheckpointChange{Receipt: r, Checkpoint: []byte(`"latest"`)}, queue.EnqueueChange{Queue: "other", Message: large})))
	mustDo(t, second(s.DeleteQueue(ctx, "other")), second(s.CollectGarbage(ctx)))

	stored := strings.Join(storedPayloadFiles(t, dir), " ")
	if strings.Contains(stored, "older") || len(stored) > 100 {
		t.Errorf("the objects still hold %.100q", stored)
	}
	mustDo(t, s.Release(ctx, r, queue.ReleaseOptions{}))
	if got := mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Checkpoint; string(got) != `"latest"` {
		t.Errorf("got the checkpoint %q", got)
	}
}

func TestDamagedCheckpointFailsItsMessage(t *testing.T) {
	s, dir := storetest.New(t, nil)
	ctx := t.Context()
	mustEnqueue(t, s, "mail", small("a"))
	r := mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt
	mustDo(t, s.SaveCheckpoint(ctx, r, []byte(`"saved"`)), s.Release(ctx, r, queue.ReleaseOptions{}))
	files, err := filepath.Glob(filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir, "*", disk.PayloadFile))
	mustDo(t, err)
	at := slices.IndexFunc(files, func(file string) bool { return string(storetest.MustRead(t, file)) == `"saved"` })
	mustDo(t, os.Remove(files[at]))

	claim := queue.ClaimChange{Queue: "mail"}
	got, err := s.Update(ctx, claim, queue.ReprocessChange{Ref: queue.Ref{Queue: "mail", ID: "a"}, Options: queue.ReprocessOptions{FromStart: true}}, claim)
	mustDo(t, err)
	if len(got[0].Claimed.Damaged) != 1 || len(got[2].Claimed.Deliveries) != 1 {
		t.Fatalf("got %+v, want a damaged and then delivered", got)
	}
}
