//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func init() { roles["read by path"] = readByPath }

// halt pauses a handle before its next commit point.
type halt struct {
	reached, on chan struct{}
	once        sync.Once
}

func (h *halt) plan() faultfs.Plan {
	return faultfs.FailMatching(func(op fsguard.Op, path string) bool {
		if storetest.IsCommitPoint(op, path) {
			h.once.Do(func() {
				close(h.reached)
				<-h.on
			})
		}
		return false
	}, errors.New("never"), 0)
}

// Collect loops while eight handles enqueue, ack and replace. One of them pauses
// between writing its payload and committing.
func TestCollectDuringEnqueues(t *testing.T) {
	t.Parallel()
	const enqueuers = 8
	each := 12
	if testing.Short() || testrun.RaceDetector() {
		each = 4
	}
	s, dir := storetest.New(t, nil)
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	stopped := &halt{reached: make(chan struct{}), on: make(chan struct{})}

	done := make(chan struct{})
	var enqueuing, collecting sync.WaitGroup
	for i := range enqueuers {
		o := storetest.Options(seam.Options{Holders: &liveness.Registry{}})
		if i == 0 {
			storetest.Seams(o).FS = w
		}
		h, err := holdfast.Open(t.Context(), dir, o)
		mustDo(t, err)
		if i == 0 {
			w.Arm(stopped.plan())
		}
		enqueuing.Go(func() {
			defer h.Close()
			for n := range each {
				id := fmt.Sprintf("e%d-%d", i, n)
				if _, err := h.Enqueue(context.Background(), "mail", queue.Message{ID: id, Payload: storetest.PayloadOf(id)}); err != nil {
					t.Errorf("%s: %v", id, err)
				}
				switch n % 3 {
				case 1:
					if err := storetest.AckOf(h, id); err != nil {
						t.Errorf("%s: %v", id, err)
					}
				case 2:
					_, err := h.Enqueue(context.Background(), "mail", queue.Message{ID: id, Payload: storetest.PayloadOf(id), IfExists: queue.Replace})
					if err != nil {
						t.Errorf("%s: %v", id, err)
					}
				}
			}
		})
	}
	<-stopped.reached
	ctx, cancel := context.WithCancel(t.Context())
	called := make(chan error)
	go func() {
		r, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{})
		if r.Objects > 0 {
			err = fmt.Errorf("%+v, %w", r, err)
		}
		called <- err
	}()
	cancel()
	if err := <-called; !errors.Is(err, context.Canceled) || strings.Contains(err.Error(), "{") {
		t.Errorf("collect during a paused commit: %v", err)
	}
	var freed int64
	collecting.Go(func() {
		for last := false; ; {
			r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{StepEntries: 4})
			if err != nil || len(r.Kept) > 0 {
				t.Errorf("collect: %+v, %v", r, err)
				return
			}
			if freed += r.Objects; last {
				return
			}
			select {
			case <-done:
				last = true
			default:
			}
		}
	})
	close(stopped.on)
	enqueuing.Wait()
	close(done)
	collecting.Wait()
	storetest.MustBeClean(t, s, 0, 0)
	want := 0
	for n := range each {
		if n%3 != 1 {
			want += enqueuers
		}
	}
	got := mustClaim(t, s, "mail", queue.ClaimOptions{Max: enqueuers * each})
	for _, d := range got {
		if string(d.Payload) != string(storetest.PayloadOf(d.Receipt.ID)) {
			t.Errorf("%s: %s", d.Receipt.ID, d.Payload)
		}
	}
	if len(got) != want || freed == 0 {
		t.Errorf("%d messages, want %d; %d objects freed", len(got), want, freed)
	}
}

// readByPath pins the objects of store args[0] until stdin closes.
func readByPath(args []string) error {
	s, err := holdfast.Open(context.Background(), args[0], nil)
	if err != nil {
		return err
	}
	var shared fsguard.Dir
	if err := storetest.Inside(s).Read(context.Background(), func(handles *disk.Handles, _ *core.Tx) (err error) {
		shared, err = handles.ShareObjects()
		return err
	}); err != nil {
		return err
	}
	fmt.Println("shared")
	_, err = io.Copy(io.Discard, os.Stdin)
	return errors.Join(err, shared.Close(), s.Close())
}

// Another process's pin defers Collect until that process dies.
func TestCollectIsDeferredByAProcess(t *testing.T) {
	s, dir := storetest.New(t, nil)
	mustEnqueue(t, s, "mail", small("a"), small("b"))
	_, err := s.Clear(t.Context(), "mail", queue.ClearOptions{})
	mustDo(t, err)
	reader := testrun.StartRole(t, "read by path", dir)
	if line := reader.Line(t); line != "shared" {
		t.Fatalf("the reader printed %q", line)
	}
	if r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{}); !errors.Is(err, holdfast.ErrDeferred) || r.Objects > 0 {
		t.Errorf("while the reader runs: %+v, %v", r, err)
	}
	reader.Kill(t)
	if r, err := filestore.Of(s).Collect(t.Context(), filestore.CollectOptions{}); err != nil || r.Objects != 1 {
		t.Errorf("after its death: %+v, %v", r, err)
	}
}
