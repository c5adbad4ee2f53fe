//go:build unix

package holdfast

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

func put(m queue.Message) crashStep {
	return func(ctx context.Context, s *Store, r receipts) error {
		return second(s.Enqueue(ctx, "mail", m))
	}
}

func take(o queue.ClaimOptions) crashStep {
	return func(ctx context.Context, s *Store, r receipts) error {
		c, err := s.Claim(ctx, "mail", o)
		for err == nil && len(c.Deliveries) == 0 && len(c.Damaged) > 0 { // the claim stopped at an unreadable payload
			c, err = s.Claim(ctx, "mail", o)
		}
		for _, d := range c.Deliveries {
			r[d.Receipt.ID] = d.Receipt
		}
		return err
	}
}

// withThree is a store with three pending messages in one object.
func withThree(t testing.TB, _ *simfs.Disk, s *Store) {
	mustDo(t, second(s.EnqueueBatch(t.Context(), "mail", []queue.Message{small("a"), small("b"), small("c")})))
}

// withClaims leaves three claimed messages and a pending replacement for one.
func withClaims(t testing.TB, d *simfs.Disk, s *Store) {
	withThree(t, d, s)
	mustDo(t, second(s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 3, Lease: queue.NoDeadline, Label: "w"})))
	mustDo(t, second(s.Enqueue(t.Context(), "mail", queue.Message{ID: "a", Payload: []byte(`"newer"`), IfExists: queue.Replace})))
}

// withFailed is a store with two failed messages and one pending.
func withFailed(t testing.TB, d *simfs.Disk, s *Store) {
	withThree(t, d, s)
	c, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 2})
	mustDo(t, err)
	for _, d := range c.Deliveries {
		mustDo(t, second(s.Fail(t.Context(), d.Receipt, queue.FailOptions{Cause: "broken"})))
	}
}

// withDeadOwner extends withThree with the files of a writer that died in a
// commit.
func withDeadOwner(t testing.TB, d *simfs.Disk, s *Store) {
	withThree(t, d, s)
	space := simDir + "/" + disk.NamespaceDir
	d.WriteRaw(space+"/"+disk.LockFile, disk.EncodeOwner(disk.NewOwner(disk.Token{7}, crashClock.at)))
	d.WriteRaw(space+"/"+disk.StateTemp(disk.Token{9}), []byte("half"))
	d.MkdirAll(space + "/" + disk.ObjectsDir + "/" + disk.Token{8}.String())
}

// withAutoRecover is withDeadOwner with AutoRecover set.
func withAutoRecover(t testing.TB, d *simfs.Disk, s *Store) {
	mustDo(t, s.Set(t.Context(), Settings{OnDeadOwner: AutoRecover}))
	withDeadOwner(t, d, s)
}

// withDamage is a store whose oldest message has lost its payload.
func withDamage(t testing.TB, d *simfs.Disk, s *Store) {
	put := func(id string) queue.Entry {
		mustDo(t, second(s.Enqueue(t.Context(), "mail", small(id))))
		shown, err := s.Show(t.Context(), "mail", id)
		mustDo(t, err)
		return shown[0]
	}
	lost := put("lost")
	put("whole")
	d.WriteRaw(simDir+"/"+disk.NamespaceDir+"/"+disk.ObjectsDir+"/"+lost.Location+"/"+disk.PayloadFile, []byte("{}"))
}

var bigPayload = []byte(`"` + strings.Repeat("x", disk.SmallPayload) + `"`)

var crashScenarios = slices.Concat(storeScenarios, returnScenarios, importScenarios, indexScenarios, noteScenarios)

var storeScenarios = []crashScenario{
	{name: "enqueue", steps: []crashStep{
		put(small("a")),
		put(queue.Message{ID: "a", Payload: []byte(`"replaced"`), IfExists: queue.Replace}),
	}},
	{name: "enqueue-batch", setup: withThree, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return second(s.EnqueueBatch(ctx, "mail", []queue.Message{small("x"), {ID: "big", Payload: bigPayload}, small("y")}))
		},
	}},
	{name: "claim", setup: withThree, steps: []crashStep{
		take(queue.ClaimOptions{Max: 2, Label: "w"}),
		take(queue.ClaimOptions{Lease: queue.NoDeadline}),
	}},
	{name: "claim-damaged", setup: withDamage, damaged: true, steps: []crashStep{
		take(queue.ClaimOptions{Max: 2, Label: "w"}),
	}},
	{name: "load", setup: withClaims, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return second(s.Load(ctx, "mail", "b", queue.LoadOptions{}))
		},
	}},
	{name: "ack", setup: withClaims, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error { return s.Ack(ctx, r["a"]) },
		func(ctx context.Context, s *Store, r receipts) error { return s.Ack(ctx, r["b"]) },
	}},
	{name: "release", setup: withClaims, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return s.Release(ctx, r["a"], queue.ReleaseOptions{})
		},
	}},
	{name: "fail", setup: withClaims, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return second(s.Fail(ctx, r["a"], queue.FailOptions{Cause: "no", As: "renamed"}))
		},
	}},
	{name: "replace", setup: withClaims, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return s.ReplacePayload(ctx, r["b"], []byte(`"migrated"`))
		},
	}},
	{name: "clear", setup: withClaims, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return second(s.Clear(ctx, "mail", queue.ClearOptions{}))
		},
		func(ctx context.Context, s *Store, r receipts) error {
			return second(s.Clear(ctx, "mail", queue.ClearOptions{Leased: true}))
		},
	}},
	{name: "purge", setup: withFailed, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return s.Purge(ctx, "a", queue.PurgeOptions{})
		},
	}},
	{name: "set", setup: withThree, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			return s.Set(ctx, Settings{OnDeadOwner: AutoRecover})
		},
	}},
	{name: "recover", setup: withDeadOwner, steps: []crashStep{
		func(ctx context.Context, s *Store, r receipts) error {
			if _, err := s.Recover(ctx); err != nil {
				return err
			}
			return second(s.Enqueue(ctx, "mail", queue.Message{ID: "after", Payload: []byte(`1`), IfExists: queue.Keep}))
		},
	}},
	{name: "collect", setup: withLittleGarbage, cold: true, collects: true, steps: []crashStep{
		func(ctx context.Context, s *Store, _ receipts) error {
			r, err := s.Collect(ctx, CollectOptions{StepEntries: 2})
			if err == nil && !r.Done {
				err = fmt.Errorf("collect did not finish: %+v", r)
			}
			if err != nil {
				return err
			}
			_, err = s.Enqueue(ctx, "mail", queue.Message{ID: "after", Payload: []byte(`1`), IfExists: queue.Keep})
			return err
		},
	}},
	{name: "recover-by-consent", setup: withAutoRecover, steps: []crashStep{
		put(queue.Message{ID: "after", Payload: []byte(`1`)}),
	}},
}
