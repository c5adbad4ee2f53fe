//go:build unix

package migrate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/filestore"
	v1 "example.com/holdfast/v1"
	v2 "example.com/holdfast/v2"

	"example.com/holdfast/queue"
)

// fixture is a v1 queue, an empty store and the expected result of an import.
type fixture struct {
	t           testing.TB
	dir         string // parent of the other directories
	from, fails string
	store       string
	want        map[string]string // "state/ID": payload
}

// firstModified is the modification time of the first entry. Each later entry is a
// second older, so that time order differs from ID order.
var firstModified = time.Date(2026, 3, 1, 12, 0, 0, 250_000_000, time.UTC)

func newFixture(t testing.TB, dir string) *fixture {
	t.Helper()
	s := &fixture{t: t, dir: dir, from: filepath.Join(dir, "queue"), fails: filepath.Join(dir, "failed"), store: filepath.Join(dir, "store"), want: map[string]string{}}
	must(t, os.Mkdir(s.from, 0o700), os.Mkdir(s.fails, 0o700))
	st, err := v2.Create(context.Background(), s.store, &v2.Options{OnDeadOwner: v2.AutoRecover})
	must(t, err)
	must(t, st.Close())
	return s
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// put writes an entry's file. n orders the files by time.
func (s *fixture) put(state v1.EntryState, id, payload string, n int) {
	s.t.Helper()
	path := s.path(state, id)
	must(s.t, os.WriteFile(path, []byte(payload), 0o600))
	at := firstModified.Add(-time.Duration(n) * time.Second)
	must(s.t, os.Chtimes(path, at, at))
	s.want[state.String()+"/"+id] = payload
}

func (s *fixture) path(state v1.EntryState, id string) string {
	switch state {
	case v1.EntryClaimed:
		return filepath.Join(s.from, id+".processing")
	case v1.EntryFailed:
		return filepath.Join(s.fails, id+".json")
	}
	return filepath.Join(s.from, id+".json")
}

// mixed adds entries in every state, an ID that is both pending and claimed,
// equal payloads, interrupted transitions and unrelated files.
func (s *fixture) mixed() {
	s.t.Helper()
	s.put(v1.EntryPending, "a", `{"n":9007199254740993}`, 1)
	s.put(v1.EntryPending, "b", "{\n  \"same\": true\n}", 3)
	s.put(v1.EntryPending, "c", "{\n  \"same\": true\n}", 2)
	s.put(v1.EntryPending, "both", `"newer"`, 0)
	s.put(v1.EntryClaimed, "both", `"older"`, 5)
	s.put(v1.EntryClaimed, "d", `[1, 2.50]`, 6)
	s.put(v1.EntryFailed, "bad", `"evidence"`, 7)

	// An interrupted claim: the file has both names.
	s.put(v1.EntryClaimed, "two", `"two links"`, 8)
	must(s.t, os.Link(s.path(v1.EntryClaimed, "two"), s.path(v1.EntryPending, "two")))

	// A retirement that moved a newer entry, which recovery must put back.
	s.put(v1.EntryClaimed, "took", `"claimed"`, 9)
	s.want["pending/took"] = `"taken"`
	record := filepath.Join(s.from, ".fs-safe-retirements", "took.json")
	must(s.t, os.MkdirAll(record, 0o700), os.WriteFile(filepath.Join(record, "entry"), []byte(`"taken"`), 0o600))

	// An interrupted quarantine: the file has both names.
	s.put(v1.EntryFailed, "half", `"on its way"`, 10)
	must(s.t, os.Link(s.path(v1.EntryFailed, "half"), s.path(v1.EntryClaimed, "half")))

	for name, text := range map[string]string{
		"done.delivered": `"done"`, "x.1.2.tmp": `{`, "README": "hello", "ä.json": `1`,
	} {
		must(s.t, os.WriteFile(filepath.Join(s.from, name), []byte(text), 0o600))
	}
}

func (s *fixture) options() Options {
	return Options{From: s.from, Failed: s.fails, Queue: "mail", SourceStopped: true}
}

// open opens the store and closes it when the test ends.
func (s *fixture) open() *v2.Store {
	s.t.Helper()
	st, err := v2.Open(context.Background(), s.store, nil)
	must(s.t, err)
	s.t.Cleanup(func() {
		if err := st.Close(); err != nil && !errors.Is(err, queue.ErrClosed) {
			s.t.Error(err)
		}
	})
	return st
}

// holds returns the queue's messages in the form of fixture.want.
func (s *fixture) holds(st *v2.Store) map[string]string {
	s.t.Helper()
	ctx := context.Background()
	got := map[string]string{}
	page, err := st.List(ctx, "mail", queue.ListOptions{State: queue.Live, Limit: 10_000})
	must(s.t, err)
	for _, listed := range page.Entries {
		key := stateOf(listed) + "/" + listed.ID
		if _, twice := got[key]; twice {
			s.t.Errorf("%s appears twice", key)
		}
		shown, err := st.Show(ctx, listed.Ref())
		must(s.t, err)
		got[key] = string(shown.Payload)
	}
	failed, err := st.List(ctx, "", queue.ListOptions{Namespace: new(""), Limit: 10_000})
	must(s.t, err)
	for _, e := range failed.Entries {
		shown, err := st.Show(ctx, e.Ref())
		must(s.t, err)
		got["failed/"+e.FailedName] = string(shown.Payload)
	}
	return got
}

func stateOf(e queue.Entry) string {
	if e.Returned != "" || e.State == queue.Processing {
		return "claimed"
	}
	return "pending"
}

// diffMessages describes the differences between two sets of messages.
func diffMessages(got, want map[string]string) string {
	var b strings.Builder
	for key, payload := range want {
		if is, exists := got[key]; !exists {
			fmt.Fprintf(&b, "%s is lost\n", key)
		} else if is != payload {
			fmt.Fprintf(&b, "%s is %q, want %q\n", key, is, payload)
		}
	}
	for key := range got {
		if _, wanted := want[key]; !wanted {
			fmt.Fprintf(&b, "%s is unexpected\n", key)
		}
	}
	return b.String()
}

// verify fails the test if the store has a fault.
func (s *fixture) verify() {
	s.t.Helper()
	r, err := v2.VerifyDir(context.Background(), s.store, nil, filestore.VerifyOptions{})
	if err != nil || !r.OK {
		s.t.Errorf("verify: %+v, %v", r, err)
	}
}

func (s *fixture) names(dir string) string {
	s.t.Helper()
	listed, err := os.ReadDir(dir)
	must(s.t, err)
	var names []string
	for _, e := range listed {
		names = append(names, e.Name())
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}
