//go:build unix

package transfer

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

var (
	small   = Options{pageSize: 3}
	restart = Options{pageSize: 3, Restart: true}
)

func TestEveryPairOfEngines(t *testing.T) {
	forPairs(t, func(t *testing.T, source, destination func() store) {
		from, to := fill(source()), destination()
		r := must(copyStore(ctx, side(from), side(to), small))
		if want := (Totals{Queues: 4, Pending: 16, Released: 2, Failed: 3, PayloadBytes: 14*59 + 5}); r.Totals != want || r.Resumed {
			t.Errorf("got %+v, want %+v", r, want)
		}
		wantCopy(t, from, to)
		if got, want := drain(to), drain(from); !slices.Equal(got, want) || len(got) != 10 {
			t.Errorf("delivered %q, want %q", got, want)
		}
		wantError(t, errOf(copyStore(ctx, side(fill(source())), side(to), restart)), queue.ErrNotEmpty)
	})
}

// Health counts the wait for a worker from the time of the copy. With a large page,
// one commit copies both the message and its queue's record; with a small one, two do.
func TestWaitForAWorkerStartsAgain(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		for _, pageSize := range []int{100, 1} {
			from, to := create(), create()
			enqueue(from, "mail", "a", "", 0)
			must(copyStore(ctx, side(from), side(to), Options{pageSize: pageSize}))
			for _, f := range must(to.Health(ctx, queue.HealthOptions{MaxWait: 24 * time.Hour})).Findings {
				if f.Queue != "" {
					t.Errorf("with pages of %d: %+v", pageSize, f)
				}
			}
		}
	})
}

// drain shows what no read does: the fence, the next position and the groups' turns.
func drain(s store) (out []string) {
	enqueue(s, "mail", "new", "k1", 0)
	for range 20 {
		for _, d := range must(s.Claim(ctx, "mail", queue.ClaimOptions{})).Deliveries {
			out = append(out, fmt.Sprintln(d.Receipt.ID, d.Fence, d.Attempt(), d.Failures))
			check(s.Ack(ctx, d.Receipt))
		}
	}
	return out
}

func TestResumeAfterEveryCommit(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		from, to := fill(create()), create()
		for runs := 1; runs < 100; runs++ {
			r, err := copyStore(ctx, side(from), killedAfter(to, 1), Options{pageSize: 1})
			if err == nil {
				if wantCopy(t, from, to); !r.AlreadyCopied || runs < 15 {
					t.Errorf("got %+v after %d runs", r, runs)
				}
				return
			}
			wantError(t, err, errKilled)
			if must(side(to).Export(ctx, "", 1)).Marker != "" {
				wantClosed(t, to)
			}
		}
		t.Fatal("the copy makes no progress")
	})
}

func TestRestartAfterSourceChanged(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		for n := 2; n <= 8; n += 3 { // up to the last page
			from, to := fill(memory.New(nil)), create()
			wantError(t, errOf(copyStore(ctx, side(from), killedAfter(to, n), small)), errKilled)
			wantError(t, errOf(copyStore(ctx, side(to), side(memory.New(nil)), small)), core.ErrCopying)
			must(from.DeleteQueue(ctx, "mail/out"))
			wantError(t, errOf(copyStore(ctx, side(from), side(to), small)), ErrSourceChanged)

			// An interrupted restart resumes too.
			wantError(t, errOf(copyStore(ctx, side(from), killedAfter(to, 1), restart)), errKilled)
			wantClosed(t, to)
			must(copyStore(ctx, side(from), side(to), small))
			wantCopy(t, from, to)
		}
	})
}

// during returns options that call f once, in the given phase.
func during(phase Phase, f func()) Options {
	return Options{pageSize: 3, Progress: func(p Phase, _, _ int64) {
		if p == phase {
			phase = ""
			f()
		}
	}}
}

func TestSourceChangesDuringCopy(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		from := fill(create())
		for _, phase := range []Phase{Checking, Copying, Verifying} {
			to := memory.New(nil)
			_, err := copyStore(ctx, side(from), side(to), during(phase, func() { enqueue(from, "mail", "0", "", 0) }))
			wantError(t, err, ErrSourceChanged)
			wantClosed(t, to)
		}
	})
}

func TestSecondCopyTakesOver(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		for _, phase := range []Phase{Checking, Copying, Verifying} {
			from, other, to := fill(memory.New(nil)), fill(memory.New(nil)), create()
			_, err := copyStore(ctx, side(from), side(to), during(phase, func() {
				wantError(t, errOf(copyStore(ctx, side(other), killedAfter(to, 2), restart)), errKilled)
			}))
			wantError(t, err, core.ErrMarker)
			must(copyStore(ctx, side(other), side(to), small))
			wantCopy(t, other, to)
		}
	})
}

func TestEnqueueJustBeforeDestinationCloses(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		to := create()
		_, err := copyStore(ctx, side(fill(memory.New(nil))), withHook(to, func(_ []core.Record, commit func() error) error {
			enqueue(to, "mail", "accepted", "", 0)
			return commit()
		}), restart)
		wantError(t, err, core.ErrMarker)
		must(to.Show(ctx, queue.Ref{Queue: "mail", ID: "accepted"}))
	})
}

func TestVerificationDetectsFaults(t *testing.T) {
	message := func(edit func(*core.Message)) func(any) any {
		return func(v any) any { return core.EditMessages(v, edit) }
	}
	for key, fault := range map[string]func(any) any{
		"slot mail a":      func(any) any { return nil },
		"slot mail m":      message(func(m *core.Message) { m.Payload.Data[8] ^= 1 }),
		"slot mail z":      message(func(m *core.Message) { m.Seq += 100 }),
		"slot mail later":  message(func(m *core.Message) { m.NotBefore++ }),
		"failed aside bad": message(func(m *core.Message) { m.LastError = "" }),
		"queue drained":    func(any) any { return core.Queue{} },
		"fence":            func(any) any { return uint64(1) },
	} {
		t.Run(key, func(t *testing.T) {
			from, to := fill(memory.New(nil)), memory.New(nil)
			_, err := copyStore(ctx, side(from), withHook(to, func(records []core.Record, commit func() error) error {
				for i, r := range records {
					if r.Key == key {
						records[i].Value = fault(r.Value)
					}
				}
				return commit()
			}), small)
			wantError(t, err, ErrMismatch)
			wantClosed(t, to)
			must(copyStore(ctx, side(from), side(to), restart))
			wantCopy(t, from, to)
		})
	}
}

// lossy leaves one message out of every export.
type lossy struct{ core.Transfer }

func (l lossy) Export(ctx context.Context, after string, limit int) (core.Exported, error) {
	page, err := l.Transfer.Export(ctx, after, limit)
	page.Records = slices.DeleteFunc(page.Records, func(r core.Record) bool { return r.Key == "slot mail a" })
	return page, err
}

func TestIncompleteExportIsDetected(t *testing.T) {
	from := endpoint{Transfer: lossy{side(fill(memory.New(nil)))}, id: "lossy"}
	wantError(t, errOf(copyStore(ctx, from, side(memory.New(nil)), small)), queue.ErrCorrupt)
}

func TestCopyKeepsATimedPauseAndExceedsTheCap(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		from, between, to := memory.New(nil), create(), memory.New(nil)
		expiring := queue.Message{Payload: []byte("1"), TTL: 1000 * time.Hour}
		must(from.EnqueueBatch(ctx, "mail", []queue.Message{expiring, expiring}))
		check(from.Configure(ctx, "mail", queue.ConfigureOptions{MaxPending: new(1)}))
		check(from.Pause(ctx, "mail", queue.PauseOptions{For: 1000 * time.Hour}))
		must(copyStore(ctx, side(from), side(between), small))
		must(copyStore(ctx, side(between), side(to), small))
		wantCopy(t, from, to)
	})
}

// The messages and their queue's record arrive in different commits.
func TestCopiedMessagesHaveNotWaited(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		from, to := memory.New(nil), create()
		must(from.EnqueueBatch(ctx, "mail", slices.Repeat([]queue.Message{{Payload: []byte("1")}}, 20)))
		must(copyStore(ctx, side(from), side(to), small))
		for _, f := range must(to.Health(ctx, queue.HealthOptions{MaxWait: 1000 * time.Hour})).Findings {
			if f.Queue == "mail" {
				t.Errorf("got the finding %+v", f)
			}
		}
	})
}

func TestUnfinishedRemovalInSource(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		// Build the state that a crash after the removals' first commits leaves.
		from, to := create(), memory.New(nil)
		records := must(side(fillUngrouped(memory.New(nil))).Export(ctx, "", 100)).Records
		for i, r := range records {
			records[i].Value = core.Portable(r.Value)
			if q, ok := r.Value.(core.Queue); ok {
				q.Removal = map[string]core.Removal{"queue mail": "pending", "queue mail/out": "queue"}[r.Key]
				records[i].Value = q
			}
		}
		records = append(records, core.Record{Key: "note mail/out removal", Value: core.RemovalNote{Expires: 1}})
		check(side(from).Import(ctx, "", "", records))
		wantError(t, errOf(copyStore(ctx, side(from), side(to), small)), queue.ErrNeedsOperator)
		must(to.Status(ctx, queue.StatusOptions{}))
		must(from.Reap(ctx, queue.ReapOptions{})) // finishes only the removal with a note
		if r := must(copyStore(ctx, side(from), side(to), small)); r.Totals != (Totals{Queues: 3}) {
			t.Errorf("got %+v", r)
		}
		wantCopy(t, from, to)
	})
}

func TestLargePayloadsGoOnePerStep(t *testing.T) {
	sizes := []int{core.ExportBytes, rules.DefaultMaxPayloadBytes}
	if !testrun.Full() || testing.Short() || testrun.RaceDetector() {
		sizes = sizes[:1]
	}
	from := memory.New(nil)
	for _, size := range sizes {
		must(from.Enqueue(ctx, "mail", queue.Message{Payload: bytes.Repeat([]byte("1"), size)}))
	}
	forEngines(t, func(t *testing.T, create func() store) {
		last := map[Phase]int64{}
		must(copyStore(ctx, side(from), side(create()), Options{Progress: func(p Phase, done, _ int64) {
			if done > last[p]+1 {
				t.Errorf("%s took %d messages in one step", p, done-last[p])
			}
			last[p] = done
		}}))
	})
}

func TestFullDestination(t *testing.T) {
	from, dir := fill(memory.New(nil)), filepath.Join(t.TempDir(), "to")
	full := must(holdfast.Create(ctx, dir, &holdfast.Options{MinFreeBytes: math.MaxInt64 / 2}))
	defer full.Close()
	earlier := must(holdfast.Open(ctx, dir, nil))
	defer earlier.Close()
	must(earlier.Status(ctx, queue.StatusOptions{}))

	wantError(t, errOf(copyStore(ctx, side(from), side(full), small)), queue.ErrFull)
	wantClosed(t, earlier)
	must(copyStore(ctx, side(from), side(earlier), small))
	wantCopy(t, from, full)
}
