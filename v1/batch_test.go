//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

func batchIDs(b Batch) string {
	var out []string
	for _, c := range b.Claims {
		out = append(out, c.ID)
	}
	for _, s := range b.Skipped {
		out = append(out, "!"+s.ID)
	}
	return strings.Join(out, " ")
}

func batchClose(t testing.TB, b Batch) {
	t.Helper()
	for _, c := range b.Claims {
		mustDo(t, c.Close())
	}
}

// Pending and claimed entries load in ID order. Invalid ones are reported and
// kept.
func TestLoadPending(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		d := newTestDirs(t)
		s := d.open(t, w, Options{MaxEntryBytes: 100})
		for i, id := range []string{"b", "a-1", "a", "A", "Z"} {
			mustWrite(t, d.at(id+".json"), fmt.Sprint(i))
		}
		writeClaimed(t, d, "c", `"claimed"`)
		writeClaimed(t, d, "d", `"claimed"`)
		mustWrite(t, d.at("d.json"), `"newer"`)
		mustWrite(t, d.at("x-json.json"), `{`)
		writeClaimed(t, d, "x-large", `"`+strings.Repeat("x", 99)+`"`)
		mustWrite(t, d.at("x-linked.json"), `1`)
		mustDo(t, os.Link(d.at("x-linked.json"), d.at("linked")))
		b, err := s.LoadPending(t.Context(), nil)
		if got, want := batchIDs(b), "A Z a a-1 b c d !x-json !x-large !x-linked"; err != nil || got != want {
			t.Fatalf("got %s, %v; want %s", got, err, want)
		}
		for i, want := range []error{ErrInvalidJSON, ErrTooLarge, ErrPathMismatch} {
			wantError(t, b.Skipped[i].ID, b.Skipped[i].Err, want, b.Skipped[i].ID)
		}
		for i, want := range []string{"3", "4", "2", "1", "0", `"claimed"`, `"claimed"`} {
			if got := string(b.Claims[i].Payload); got != want {
				t.Errorf("%s holds %s, want %s", b.Claims[i].ID, got, want)
			}
		}
		for _, c := range b.Claims {
			mustDo(t, s.Ack(t.Context(), c))
		}
		d.wantNames(t, `d.json "newer", linked 1, x-json.processing {, x-large.processing "`+strings.Repeat("x", 99)+`", x-linked.json 1`, "")
	})
}

func TestLoadPendingPages(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		s, d := newTestStore(t, w)
		for _, id := range []string{"a", "b", "d", "e"} {
			mustWrite(t, d.at(id+".json"), `1`)
		}
		mustWrite(t, d.at("c.json"), `{`)
		for _, c := range []struct {
			o    BatchOptions
			want string
		}{
			{BatchOptions{Limit: 2}, "a b"},
			{BatchOptions{After: "b", Limit: 2}, "d e !c"},
			{BatchOptions{After: "b", Limit: 1}, "d !c"},
			{BatchOptions{After: "bb"}, "d e !c"},
			{BatchOptions{After: "e"}, ""},
			{BatchOptions{After: "zz", Limit: 1}, ""},
			{BatchOptions{Limit: 100}, "a b d e !c"},
		} {
			b, err := s.LoadPending(t.Context(), &c.o)
			if got := batchIDs(b); err != nil || got != c.want {
				t.Errorf("%+v: got %s, %v; want %s", c.o, got, err, c.want)
			}
			if c.want == "a b" { // the first page claims no more than it returns
				d.wantNames(t, "a.processing 1, b.processing 1, c.json {, d.json 1, e.json 1", "")
			}
			batchClose(t, b)
		}
	})
}

// Each failure is reported, and the other entries still load.
func TestLoadPendingFailures(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		clock := newFakeClock()
		d := newTestDirs(t)
		s := d.open(t, w, clock.on(Options{}))
		for _, id := range []string{"a", "b", "c", "d"} {
			mustWrite(t, d.at(id+".json"), `1`)
		}
		mustWrite(t, d.at(namesOf("a").lock), lockRecordAt(t, clock.now().Add(-time.Hour), nil))
		mustWrite(t, d.at("e.delivered"), "")
		mustWrite(t, d.at(namesOf("e").lock), lockRecordAt(t, clock.now().Add(-time.Hour), nil))
		failed := errors.New("too old")
		b, err := s.LoadPending(t.Context(), &BatchOptions{Migrate: func(_ context.Context, id string, _ []byte) ([]byte, error) {
			if id == "c" {
				return nil, failed
			}
			return nil, nil
		}})
		if got := batchIDs(b); got != "b d" {
			t.Errorf("got %s, want b d", got)
		}
		wantError(t, "batch", err, ErrLockStale, "a.json", namesOf("a").lock, namesOf("e").lock)
		wantError(t, "batch", err, failed, "c.json", "too old")
		for _, word := range []string{"b.json", "d.json"} {
			if strings.Contains(err.Error(), word) {
				t.Errorf("%q mentions %s", err, word)
			}
		}
		batchClose(t, b)
		mustDo(t, os.Remove(d.at(namesOf("a").lock)), os.Remove(d.at(namesOf("e").lock)))
		b, err = s.LoadPending(t.Context(), nil)
		if got := batchIDs(b); got != "a b c d" || err != nil {
			t.Errorf("got %s, %v", got, err)
		}
		batchClose(t, b)
		d.wantNames(t, "a.processing 1, b.processing 1, c.processing 1, d.processing 1", "")
	})
}

// Cancellation returns a partial batch and the context's error.
func TestLoadPendingCancelled(t *testing.T) {
	s, d := newTestStore(t, variant{Auto, RenameNoReplace})
	for _, id := range []string{"a", "b", "c"} {
		mustWrite(t, d.at(id+".json"), `1`)
	}
	ctx, cancel := context.WithCancel(t.Context())
	b, err := s.LoadPending(ctx, &BatchOptions{Migrate: func(_ context.Context, id string, _ []byte) ([]byte, error) {
		if id == "b" {
			cancel()
		}
		return nil, nil
	}})
	wantError(t, "batch", err, context.Canceled)
	if got := batchIDs(b); got != "a b" {
		t.Errorf("got %s, want a b", got)
	}
	batchClose(t, b)
	d.wantNames(t, "a.processing 1, b.processing 1, c.json 1", "")
}

// Temporary files are removed by age, and only if TempMaxAge is set.
func TestLoadPendingTemporary(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		const age = time.Hour
		clock := newFakeClock()
		d := newTestDirs(t)
		s := d.open(t, w, clock.on(Options{}))
		for name, old := range map[string]time.Duration{
			tempName("holdfast"): age, "other.123.x.tmp": age + time.Nanosecond, "x.tmp": 24 * time.Hour, ".hidden.tmp": age,
			"young.tmp": age - time.Nanosecond, "to-come.tmp": -age, "old.txt": 24 * time.Hour, "tmp": 24 * time.Hour, "x.tmp.json.bak": 24 * time.Hour,
		} {
			mustWrite(t, d.at(name), "")
			at := clock.now().Add(-old)
			mustDo(t, os.Chtimes(d.at(name), at, at))
		}
		mustWrite(t, d.at("a.tmp.json"), `1`) // an entry, whatever its name
		before := d.tree(t)
		b, err := s.LoadPending(t.Context(), &BatchOptions{After: "z"})
		if err != nil || len(b.Claims) > 0 {
			t.Errorf("batch %+v, %v", b, err)
		}
		wantUnchanged(t, before, d.tree(t))
		b, err = s.LoadPending(t.Context(), &BatchOptions{After: "z", TempMaxAge: age})
		if err != nil || len(b.Claims) > 0 {
			t.Errorf("batch %+v, %v", b, err)
		}
		d.wantNames(t, "a.tmp.json 1, old.txt, tmp, to-come.tmp, x.tmp.json.bak, young.tmp", "")
	})
}

// Delivered markers are removed and never loaded.
func TestLoadPendingMarkers(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		s, d := newTestStore(t, w)
		mustWrite(t, d.at("a.delivered"), `"done"`)
		mustWrite(t, d.at("b.delivered"), `"done"`)
		mustWrite(t, d.at("b.json"), `"newer"`)
		writeClaimed(t, d, "c", `"claimed"`)
		mustWrite(t, d.at("c.delivered"), `"done"`)
		mustWrite(t, d.at("not an ID.delivered"), "")
		if st, err := s.Status(t.Context()); err != nil || st != (Status{Pending: 1, Processing: 1, Delivered: 3}) {
			t.Errorf("status %+v, %v", st, err)
		}
		b, err := s.LoadPending(t.Context(), &BatchOptions{Limit: 1})
		if got := batchIDs(b); err != nil || got != "b" || string(b.Claims[0].Payload) != `"newer"` {
			t.Errorf("got %s, %v", got, err)
		}
		batchClose(t, b)
		d.wantNames(t, `b.processing "newer", c.processing "claimed", not an ID.delivered`, "")
		// Ack with a leftover marker, with and without a claim.
		mustWrite(t, d.at("c.delivered"), `"done"`)
		mustWrite(t, d.at("d.delivered"), `"done"`)
		mustDo(t, s.AckID(t.Context(), "c"), s.AckID(t.Context(), "d"))
		d.wantNames(t, `b.processing "newer", not an ID.delivered`, "")
	})
}
