//go:build unix

package holdfast_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func shownEntry(t *testing.T, s *holdfast.Store, id string) queue.Entry {
	t.Helper()
	shown, err := s.Show(t.Context(), queue.Ref{Queue: "mail", ID: id})
	mustDo(t, err)
	return shown
}

func TestCollectionIsNotAMigration(t *testing.T) {
	o := storetest.Options(seam.Options{Index: index.TinyConfig}) // makes a small gain worth a repack
	s, _ := storetest.New(t, o)
	ctx := t.Context()
	batch := []queue.Message{small("a")}
	for range 8 {
		batch = append(batch, queue.Message{Payload: []byte(strings.Repeat("1", 2000))})
	}
	mustDo(t, second(s.EnqueueBatch(ctx, "mail", batch)))
	held := mustClaim(t, s, "mail", queue.ClaimOptions{Max: len(batch)})
	for _, d := range held[1:] { // leaves a alone in a sparse object
		mustDo(t, s.Ack(ctx, d.Receipt))
	}
	before := shownEntry(t, s, "a").Location
	mustDo(t, s.Migrate(ctx, held[0].Receipt, func(old []byte) ([]byte, error) {
		mustDo(t, second(filestore.Of(s).Collect(ctx, filestore.CollectOptions{})))
		if shownEntry(t, s, "a").Location == before {
			t.Fatal("Collect did not move the payload")
		}
		return []byte("[" + string(old) + "]"), nil
	}))
	if got, want := string(shownEntry(t, s, "a").Payload), "["+string(small("a").Payload)+"]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestMigrateDamagedPayload(t *testing.T) {
	s, dir := storetest.New(t, nil)
	mustEnqueue(t, s, "mail", small("a"))
	r := mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt
	mustDo(t, os.RemoveAll(filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir, shownEntry(t, s, "a").Location)))
	storetest.WantError(t, "migrate", s.Migrate(t.Context(), r, storetest.MigrateTo("1")), queue.ErrDamaged, "mail/a")
	mustDo(t, s.Ack(t.Context(), r))
}

// A migration that was uncertain, but did commit, overtakes an earlier one.
func TestMigrateUncertain(t *testing.T) {
	_, s, w := wrappedSimStore(t)
	ctx := t.Context()
	mustEnqueue(t, s, "mail", small("a"))
	r := mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt
	err := s.Migrate(ctx, r, func([]byte) ([]byte, error) {
		w.Arm(faultfs.FailMatching(storetest.LastSync(), syscall.EIO, 1))
		err := s.Migrate(ctx, r, storetest.MigrateTo(`"first"`))
		w.Arm(faultfs.Plan{})
		u, ok := errors.AsType[*queue.UncertainError](err)
		if !ok {
			t.Fatalf("got %v, want an uncertain commit", err)
		}
		if committed, err := s.Resolve(ctx, u); !committed || err != nil {
			t.Fatalf("resolve: %v, %v", committed, err)
		}
		return []byte(`"late"`), nil
	})
	if got := shownEntry(t, s, "a").Payload; !errors.Is(err, queue.ErrMigrated) || string(got) != `"first"` {
		t.Errorf("got %v and the payload %s", err, got)
	}
}
