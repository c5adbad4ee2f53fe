//go:build unix

package transfer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	_ "github.com/ncruces/go-sqlite3/driver" // for sqlite:PATH

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

var (
	ctx     = context.Background()
	engines = []string{"memory", "file", "sqlite", "redis"}
)

type store interface {
	queue.Store
	ID() string
}

func side(s store) endpoint { return must(endpointOf(s)) }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func errOf[T any](_ T, err error) error { return err }

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// creator returns a function that creates stores, which are verified at cleanup.
func creator(t *testing.T, engine string) func() store {
	url := func(name string) string { return filepath.Join(t.TempDir(), name) }
	switch engine {
	case "memory":
		return func() store { return memory.New(nil) }
	case "sqlite":
		url = func(name string) string { return "sqlite:" + filepath.Join(t.TempDir(), name) }
	case "redis":
		url = redistest.Start(t, redistest.Options{}).URL
	}
	return func() store {
		s := must(storeurl.Create(ctx, url(rand.Text()), nil))
		t.Cleanup(func() {
			defer s.Close()
			if file, ok := s.(*holdfast.Store); ok {
				if r, err := holdfast.VerifyDir(ctx, file.Dir(), nil, filestore.VerifyOptions{}); err != nil || !r.OK {
					t.Errorf("verify: %+v, %v", r, err)
				}
			} else if err := s.(interface{ Verify(context.Context) error }).Verify(ctx); err != nil {
				t.Errorf("verify: %v", err)
			}
		})
		return s
	}
}

func forEngines(t *testing.T, test func(t *testing.T, create func() store)) {
	for _, engine := range engines {
		t.Run(engine, func(t *testing.T) {
			if engine == "sqlite" || engine == "redis" {
				testrun.Sample(t, 3)
			}
			test(t, creator(t, engine))
		})
	}
}

func enqueue(s store, name, id, key string, delay time.Duration) {
	payload := fmt.Appendf(nil, `{ "n":9007199254740993, "é":%q }`, rand.Text())
	must(s.Enqueue(ctx, name, queue.Message{ID: id, Key: key, Delay: delay, Payload: payload, IfExists: queue.Replace}))
}

// fill adds messages in every state, and queues with every setting.
func fill(s store) store {
	check(s.Configure(ctx, "mail", queue.ConfigureOptions{GroupConcurrency: new(1), GroupRate: &queue.Rate{Count: 2, Per: time.Hour}}))
	for i, group := range []string{"g 2", "g 2", "g 2", "g 1", "paused"} {
		must(s.Enqueue(ctx, "mail", queue.Message{ID: fmt.Sprint("g", i), Group: group, Payload: []byte("1")}))
	}
	must(s.Claim(ctx, "mail", queue.ClaimOptions{}))
	check(s.Pause(ctx, "mail", queue.PauseOptions{Group: "paused"}))
	check(s.Pause(ctx, "mail", queue.PauseOptions{Group: "empty", For: time.Hour}))
	return fillUngrouped(s)
}

func fillUngrouped(s store) store {
	claimed := func(name, id, key string) queue.Receipt {
		enqueue(s, name, id, key, 0)
		return must(s.Load(ctx, name, id, queue.LoadOptions{Label: "w"})).Receipt
	}
	claimed("mail", "twice", "k1")
	enqueue(s, "mail", "twice", "k3", 0)
	for _, id := range []string{"z", "m", "a"} {
		enqueue(s, "mail", id, "k1", 0)
	}
	enqueue(s, "mail", "later", "k3", time.Hour)
	must(s.Retry(ctx, claimed("mail", "retried", "k4"), queue.RetryOptions{Delay: time.Hour, Error: "timeout"}))
	enqueue(s, "mail", "behind", "k4", 0)
	must(s.Reap(ctx, queue.ReapOptions{Receipt: new(claimed("mail", "reaped", ""))}))
	must(s.Fail(ctx, claimed("mail", "again", ""), queue.FailOptions{Error: "once"}))
	check(s.Reprocess(ctx, queue.Ref{Queue: "mail", ID: "again"}))
	for _, namespace := range []string{"", "", "aside"} {
		check(s.Configure(ctx, "mail/out", queue.ConfigureOptions{FailedNamespace: new(namespace)}))
		must(s.Retry(ctx, claimed("mail/out", "bad", "k"), queue.RetryOptions{MaxFailures: 1, Error: "bounced"}))
	}
	enqueue(s, "mail/out", "paused", "", 0)
	check(s.Pause(ctx, "mail/out", queue.PauseOptions{}))
	check(s.Ack(ctx, claimed("drained", "done", "")))
	must(s.Update(ctx, queue.CursorChange{Queue: "drained", Cursor: "offset\n42"}))
	check(s.Pause(ctx, "blank", queue.PauseOptions{}))
	check(s.Resume(ctx, "blank", queue.ResumeOptions{}))
	return s
}

// dump describes a store through the public API alone.
func dump(s store) string {
	var b strings.Builder
	add := func(entries ...queue.Entry) {
		for _, e := range entries {
			payload := e.Payload
			e.Location, e.Payload = "", nil
			for i, a := range e.History {
				if a.Ended == "released" { // a copy does not know how long it ran
					e.History[i].Duration = 0
				}
			}
			fmt.Fprintf(&b, "%+v %s\n", e, payload)
		}
	}
	fmt.Fprintf(&b, "%+v\n", must(s.Status(ctx, queue.StatusOptions{})).Queues)
	for _, name := range []string{"mail", "mail/out", "drained"} {
		fmt.Fprintln(&b, must(s.Cursor(ctx, name)))
		for _, e := range must(s.List(ctx, name, queue.ListOptions{State: queue.Live})).Entries {
			add(must(s.Show(ctx, e.Ref())))
		}
	}
	for _, namespace := range []string{"", "aside"} {
		for _, e := range must(s.List(ctx, "", queue.ListOptions{Namespace: &namespace})).Entries {
			add(must(s.Show(ctx, e.Ref())))
		}
	}
	return b.String()
}

// wantCopy releases the source's leases, after which both stores must look alike.
func wantCopy(t *testing.T, from, to store) {
	t.Helper()
	for _, e := range must(from.List(ctx, "mail", queue.ListOptions{State: queue.Processing})).Entries {
		wantError(t, to.Ack(ctx, e.Receipt), queue.ErrInvalidReceipt)
		check(from.Release(ctx, e.Receipt, queue.ReleaseOptions{}))
	}
	if got, want := dump(to), dump(from); got != want {
		t.Fatalf("got\n%.9000s\nwant\n%.9000s", got, want)
	}
}

func wantClosed(t *testing.T, s store) {
	t.Helper()
	for i, err := range []error{
		errOf(s.Status(ctx, queue.StatusOptions{})), errOf(s.Wait(ctx, queue.WaitOptions{Queues: []string{"new"}})),
		s.WaitDue(ctx), s.Pause(ctx, "new", queue.PauseOptions{}), errOf(s.Enqueue(ctx, "new", queue.Message{Payload: []byte("1")})),
		errOf(s.Claim(ctx, "mail", queue.ClaimOptions{})), errOf(s.Reap(ctx, queue.ReapOptions{})),
		errOf(s.DeleteQueue(ctx, "mail")), errOf(s.List(ctx, "", queue.ListOptions{Namespace: new("")})),
	} {
		if !errors.Is(err, core.ErrCopying) {
			t.Fatalf("call %d: got %v, want ErrCopying", i, err)
		}
	}
}

// hooked runs hook in place of each Import.
type hooked struct {
	core.Transfer
	hook func(records []core.Record, commit func() error) error
}

func (h hooked) Import(ctx context.Context, old, marker string, records []core.Record) error {
	return h.hook(records, func() error { return h.Transfer.Import(ctx, old, marker, records) })
}

func withHook(s store, hook func([]core.Record, func() error) error) endpoint {
	e := side(s)
	e.Transfer = hooked{e.Transfer, hook}
	return e
}

var errKilled = errors.New("killed")

// killedAfter returns a destination whose nth commit succeeds but ends the run.
func killedAfter(s store, n int) endpoint {
	return withHook(s, func(_ []core.Record, commit func() error) error {
		check(commit())
		if n--; n == 0 {
			return errKilled
		}
		return nil
	})
}

// forPairs runs test for every source and destination engine. In a quick run,
// each engine is the source of one pair and the destination of another.
func forPairs(t *testing.T, test func(t *testing.T, source, destination func() store)) {
	for i, from := range engines {
		for j, to := range engines {
			t.Run(from+" to "+to, func(t *testing.T) {
				if j != (i+1)%len(engines) {
					testrun.NeedFull(t, "other pairs cover both engines")
				}
				test(t, creator(t, from), creator(t, to))
			})
		}
	}
}
