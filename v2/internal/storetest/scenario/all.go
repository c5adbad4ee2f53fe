//go:build unix

package scenario

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

func put(m queue.Message) Step {
	return func(ctx context.Context, s *holdfast.Store, r Receipts) error {
		return storetest.Second(s.Enqueue(ctx, "mail", m))
	}
}

func take(o queue.ClaimOptions) Step {
	return func(ctx context.Context, s *holdfast.Store, r Receipts) error {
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

// withFailed is a store with two failed messages and one pending.
func withFailed(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
	storetest.WithThree(t, d, s)
	c, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 2})
	storetest.Must(t, err)
	for _, d := range c.Deliveries {
		storetest.Must(t, storetest.Second(s.Fail(t.Context(), d.Receipt, queue.FailOptions{Error: "broken"})))
	}
}

// withDeadOwner extends WithThree with the files of a writer that died in a
// commit.
func withDeadOwner(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
	storetest.WithThree(t, d, s)
	space := storetest.SimDir + "/" + disk.NamespaceDir
	d.WriteRaw(space+"/"+disk.LockFile, disk.EncodeOwner(disk.NewOwner(disk.Token{7}, storetest.SimClock.At)))
	d.WriteRaw(space+"/"+disk.StateTemp(disk.Token{9}), []byte("half"))
	d.MkdirAll(space + "/" + disk.ObjectsDir + "/" + disk.Token{8}.String())
}

// withAutoRecover is withDeadOwner with AutoRecover set.
func withAutoRecover(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
	storetest.Must(t, filestore.Of(s).Set(t.Context(), filestore.Settings{OnDeadOwner: filestore.AutoRecover}))
	withDeadOwner(t, d, s)
}

// withDamage is a store whose oldest message has lost its payload.
func withDamage(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
	put := func(id string) queue.Entry {
		storetest.Must(t, storetest.Second(s.Enqueue(t.Context(), "mail", storetest.Small(id))))
		shown, err := s.Show(t.Context(), queue.Ref{Queue: "mail", ID: id})
		storetest.Must(t, err)
		return shown
	}
	lost := put("lost")
	put("whole")
	d.WriteRaw(storetest.SimDir+"/"+disk.NamespaceDir+"/"+disk.ObjectsDir+"/"+lost.Location+"/"+disk.PayloadFile, []byte("{}"))
}

var All = slices.Concat(storeScenarios, returnScenarios, importScenarios, indexScenarios, noteScenarios)

var storeScenarios = []Scenario{
	{Name: "enqueue", Steps: []Step{
		put(storetest.Small("a")),
		put(queue.Message{ID: "a", Payload: []byte(`"replaced"`), IfExists: queue.Replace}),
	}},
	{Name: "enqueue-batch", Setup: storetest.WithThree, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return storetest.Second(s.EnqueueBatch(ctx, "mail", []queue.Message{storetest.Small("x"), {ID: "big", Payload: storetest.BigPayload}, storetest.Small("y")}))
		},
	}},
	{Name: "claim", Setup: storetest.WithThree, Steps: []Step{
		take(queue.ClaimOptions{Max: 2, Label: "w"}),
		take(queue.ClaimOptions{Lease: queue.NoDeadline}),
	}},
	{Name: "claim-damaged", Setup: withDamage, Damaged: true, Steps: []Step{
		take(queue.ClaimOptions{Max: 2, Label: "w"}),
	}},
	{Name: "load", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return storetest.Second(s.Load(ctx, "mail", "b", queue.LoadOptions{}))
		},
	}},
	{Name: "ack", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error { return s.Ack(ctx, r["a"]) },
		func(ctx context.Context, s *holdfast.Store, r Receipts) error { return s.Ack(ctx, r["b"]) },
	}},
	{Name: "release", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return s.Release(ctx, r["a"], queue.ReleaseOptions{})
		},
	}},
	{Name: "fail", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return storetest.Second(s.Fail(ctx, r["a"], queue.FailOptions{Error: "no", As: "renamed"}))
		},
	}},
	{Name: "migrate", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return s.Migrate(ctx, r["b"], storetest.MigrateTo(`"migrated"`))
		},
	}},
	{Name: "checkpoint", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return s.SaveCheckpoint(ctx, r["a"], []byte(`{"done":1}`))
		},
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return s.SaveCheckpoint(ctx, r["a"], []byte(`{"done":2}`))
		},
	}},
	{Name: "clear", Setup: storetest.WithClaims, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return storetest.Second(s.Clear(ctx, "mail", queue.ClearOptions{}))
		},
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return storetest.Second(s.Clear(ctx, "mail", queue.ClearOptions{Leased: true}))
		},
	}},
	{Name: "purge", Setup: withFailed, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return s.Purge(ctx, queue.Ref{Queue: "mail", ID: "a"})
		},
	}},
	{Name: "set", Setup: storetest.WithThree, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			return filestore.Of(s).Set(ctx, filestore.Settings{OnDeadOwner: filestore.AutoRecover})
		},
	}},
	{Name: "recover", Setup: withDeadOwner, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, r Receipts) error {
			if _, err := s.Recover(ctx); err != nil {
				return err
			}
			return storetest.Second(s.Enqueue(ctx, "mail", queue.Message{ID: "after", Payload: []byte(`1`), IfExists: queue.Keep}))
		},
	}},
	{Name: "collect", Setup: withLittleGarbage, Cold: true, Collects: true, Steps: []Step{
		func(ctx context.Context, s *holdfast.Store, _ Receipts) error {
			r, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{StepEntries: 2})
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
	{Name: "recover-by-consent", Setup: withAutoRecover, Steps: []Step{
		put(queue.Message{ID: "after", Payload: []byte(`1`)}),
	}},
}
