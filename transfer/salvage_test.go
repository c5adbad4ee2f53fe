//go:build unix

package transfer

import (
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/ops"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// damagedKeys is a source in which the records with some key prefixes are doubtful,
// and others are gone.
type damagedKeys struct {
	salvage.Source
	doubtful, gone []string
	alter          func(*core.Message) // if set, it edits the doubtful messages
}

func (s damagedKeys) Read(ctx context.Context) (*salvage.Remains, error) {
	r := must(s.Source.Read(ctx))
	in := func(prefixes []string, key string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(key, p) })
	}
	r.Records = slices.DeleteFunc(r.Records, func(record core.Record) bool {
		if in(s.doubtful, record.Key) {
			if s.alter != nil {
				record.Value = core.EditMessages(record.Value, s.alter)
			}
			r.Doubtful = append(r.Doubtful, record)
		}
		return in(s.doubtful, record.Key) || in(s.gone, record.Key)
	})
	r.Unknown = func(from, _ string) bool { return in(s.doubtful, from) || in(s.gone, from) }
	return r, nil
}

func newFileStore(t *testing.T) *holdfast.Store { return creator(t, "file")().(*holdfast.Store) }

func openDamaged(t *testing.T, s *holdfast.Store) salvage.Source {
	from := must(holdfast.OpenDamaged(ctx, s.Dir(), nil))
	t.Cleanup(func() { from.Close() })
	return from.(salvage.Source)
}

type lostLine struct {
	Kind, ID string
	JSON     json.RawMessage
}

func salvageKeys(t *testing.T, from *holdfast.Store, to store, damage damagedKeys) (r SalvageReport, lost []lostLine) {
	damage.Source = openDamaged(t, from)
	path := filepath.Join(t.TempDir(), "lost")
	r = must(Salvage(ctx, damage, to, path, Options{pageSize: 7}))
	for text := range strings.Lines(string(must(os.ReadFile(path)))) {
		var line lostLine
		check(json.Unmarshal([]byte(text), &line))
		lost = append(lost, line)
	}
	return r, lost
}

func wantState(t *testing.T, s store, name, id string, want queue.State) {
	t.Helper()
	if got := must(s.Outcome(ctx, queue.Ref{Queue: name, ID: id})); got.State != want {
		t.Fatalf("%s/%s: got %+v, want %s", name, id, got, want)
	}
}

func TestSalvageOfAnIntactStoreIsAPausedCopy(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		from := newFileStore(t)
		fill(from)
		to := create()
		r, _ := salvageKeys(t, from, to, damagedKeys{})
		if r.Doubtful != 0 || r.Proven.Released != 2 || r.Proven.Failed != 3 || len(r.Damage) != 0 {
			t.Errorf("report: %+v", r)
		}
		for _, q := range r.Queues {
			if q.WasPaused != (q.Name == "mail/out") || q.Doubtful {
				t.Errorf("report: %+v", q)
			}
			check(from.Pause(ctx, q.Name, queue.PauseOptions{}))
		}
		wantCopy(t, from, to)
	})
}

func TestSalvageWithEveryRecordInDoubt(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		from := newFileStore(t)
		fill(from)
		must(from.SetPeriodic(ctx, queue.Periodic{Queue: "mail", Name: "daily", Every: 24 * time.Hour, Message: queue.Message{Payload: []byte("1")}}))
		to := create()
		r, lost := salvageKeys(t, from, to, damagedKeys{doubtful: []string{""}})
		if r.Doubtful != 19 || r.Proven.Pending+r.Proven.Failed != 0 || r.Lost.Schedules != 1 || lost[0].ID != "daily" || !r.Queues[0].Doubtful {
			t.Errorf("report: %+v", r)
		}
		if got := must(to.Cursor(ctx, "drained")); got != "offset\n42" {
			t.Errorf("cursor: %q", got)
		}
	})
}

func flowOf(id string, children ...queue.Flow) queue.Flow {
	return queue.Flow{Queue: "q", Message: queue.Message{ID: id, Payload: []byte(`"` + id + `"`)}, Children: children}
}

func TestDoubtfulMessagesAreReprocessedOnlyByName(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		from := newFileStore(t)
		must(from.Update(ctx, flowOf("root", flowOf("parent", flowOf("doubt-child"), flowOf("sibling")))))
		must(from.Update(ctx, flowOf("doubt-parent", flowOf("doubt-other"))))
		enqueue(from, "q", "failed", "", 0)
		must(from.Fail(ctx, must(from.Load(ctx, "q", "failed", queue.LoadOptions{})).Receipt, queue.FailOptions{}))
		to := create()
		if r, _ := salvageKeys(t, from, to, damagedKeys{doubtful: []string{"slot q doubt"}}); r.Doubtful != 3 || r.FailedParents != 2 || r.Proven.Pending != 1 {
			t.Fatalf("report: %+v", r)
		}

		wantError(t, errOf(to.Update(ctx, queue.ReprocessChange{Ref: queue.Ref{Queue: "q", ID: "doubt-child"}})), queue.ErrDoubtful)
		must(ops.Reprocess.Step(ctx, to, must(ops.Select(ctx, to, ops.Filter{})), func(ops.Target, error) {}))
		wantState(t, to, "q", "failed", queue.Ready)
		for _, id := range []string{"root", "parent", "doubt-child", "doubt-parent", "doubt-other"} {
			wantState(t, to, "q", id, queue.Failed)
		}

		check(to.Reprocess(ctx, queue.Ref{Queue: "q", ID: "doubt-child"}))
		wantState(t, to, "q", "root", queue.Blocked)
		if e := must(to.Show(ctx, queue.Ref{Queue: "q", ID: "doubt-child"})); e.Doubtful || e.State != queue.Ready {
			t.Errorf("after Reprocess: %+v", e)
		}
		check(to.Reprocess(ctx, queue.Ref{Queue: "q", ID: "doubt-other"}))
		if e := must(to.Show(ctx, queue.Ref{Queue: "q", ID: "doubt-parent"})); !e.Doubtful {
			t.Errorf("a doubtful parent must not return with its child: %+v", e)
		}
	})
}

func TestSalvageFailsTheParentOfALostChild(t *testing.T) {
	forEngines(t, func(t *testing.T, create func() store) {
		from := newFileStore(t)
		optional := flowOf("doubt")
		optional.Optional = true
		must(from.Update(ctx, flowOf("parent", flowOf("lost"), flowOf("sibling"))))
		must(from.Update(ctx, flowOf("tolerant", optional)))
		to := create()
		r, lost := salvageKeys(t, from, to, damagedKeys{gone: []string{"slot q lost"}, doubtful: []string{"slot q doubt"}})
		if r.FailedParents != 1 || r.Lost.Payloads != 1 || len(lost) != 1 || string(lost[0].JSON) != `"lost"` {
			t.Errorf("report %+v, lost %s", r, lost)
		}
		wantError(t, to.Reprocess(ctx, queue.Ref{Queue: "q", ID: "parent"}), queue.ErrChildLost)
		wantState(t, to, "q", "tolerant", queue.Ready)
	})
}

// The cancellation of a flow reaches the children only at the next sweep.
func TestSalvageOfACancelledFlow(t *testing.T) {
	from := newFileStore(t)
	must(from.Update(ctx, flowOf("root", flowOf("parent", flowOf("child")))))
	must(from.Update(ctx, queue.CancelChange{Ref: queue.Ref{Queue: "q", ID: "root"}}))
	create := creator(t, "file")
	alterLink := func(m *core.Message) {
		m.Meta = &core.Meta{Children: 1, Parent: queue.Ref{Queue: "p", ID: "root", Generation: "x.0"}}
	}
	for _, test := range []struct {
		damage            damagedKeys
		removed, doubtful int64
	}{
		{damagedKeys{}, 2, 0},
		{damagedKeys{gone: []string{"note q flow:"}}, 0, 2},
		{damagedKeys{gone: []string{"slot q parent"}}, 0, 1},
		{damagedKeys{doubtful: []string{"slot q parent"}, alter: alterLink}, 0, 2},
	} {
		if r, _ := salvageKeys(t, from, create(), test.damage); r.Proven.Pending != 0 || r.Proven.Removed != test.removed || r.Doubtful != test.doubtful {
			t.Errorf("without %q, and with doubts about %q: %+v", test.damage.gone, test.damage.doubtful, r)
		}
	}
}

func TestSalvageKeepsKeyOrderUniqueKeysAndReusedIDs(t *testing.T) {
	from := newFileStore(t)
	enqueue(from, "q", "first", "", 0)
	must(from.Fail(ctx, must(from.Load(ctx, "q", "first", queue.LoadOptions{})).Receipt, queue.FailOptions{Error: "proven"}))
	enqueue(from, "q", "first", "k", 0)
	second := queue.Message{ID: "second", Key: "k", Unique: "u", Payload: []byte("2")}
	must(from.Enqueue(ctx, "q", second))
	to := creator(t, "file")()
	salvageKeys(t, from, to, damagedKeys{doubtful: []string{"slot q first"}, gone: []string{"note q unique:", "note q last:"}})

	if e := must(ops.Named(ctx, to, "", "first")); e.Doubtful || e.Error != "proven" {
		t.Errorf("the proven failure: %+v", e)
	}
	second.ID = "third"
	wantError(t, errOf(to.Enqueue(ctx, "q", second)), queue.ErrDuplicate)
	check(to.Reprocess(ctx, queue.Ref{Queue: "q", ID: "first"}))
	wantState(t, to, "q", "second", queue.Blocked)
}

func TestSalvageLeavesAUniqueKeyToItsFailedHolder(t *testing.T) {
	from := newFileStore(t)
	file := queue.Message{Unique: "u", UniqueFor: queue.UniqueForever, IfExists: queue.Keep, Payload: []byte("1")}
	for _, id := range []string{"freed", "holder"} {
		file.ID = id
		must(from.Enqueue(ctx, "q", file))
		must(from.Fail(ctx, claimID(from, "q", id), queue.FailOptions{}))
		if id == "freed" {
			must(from.Update(ctx, queue.FreeUniqueChange{Queue: "q", Unique: "u"}))
		}
	}
	to := creator(t, "file")()
	salvageKeys(t, from, to, damagedKeys{})

	file.ID = "again"
	if e := must(to.Enqueue(ctx, "q", file)); e.ID != "holder" || e.State != queue.Failed {
		t.Errorf("got %+v, want the failed holder", e)
	}
}

// interrupting is a source that calls a function before each payload is read.
type interrupting struct {
	salvage.Source
	hook func() error
}

func (s interrupting) Payload(ctx context.Context, p *core.Payload) ([]byte, error) {
	if err := s.hook(); err != nil {
		return nil, err
	}
	return s.Source.Payload(ctx, p)
}

func TestInterruptedSalvageLeavesTheStoreClosed(t *testing.T) {
	from := newFileStore(t)
	fill(from)
	to := creator(t, "file")()
	path := filepath.Join(t.TempDir(), "lost")
	for n := 1; ; n += 6 {
		left := n
		_, err := Salvage(ctx, interrupting{openDamaged(t, from), func() error {
			left--
			if left == 0 {
				return errKilled
			}
			return nil
		}}, to, path, Options{pageSize: 7})
		if err == nil {
			break
		}
		wantError(t, err, errKilled)
		wantClosed(t, to)

		// Nor does a salvage of that store make it look complete.
		_, err = Salvage(ctx, openDamaged(t, to.(*holdfast.Store)), creator(t, "memory")(), path+"2", Options{})
		wantError(t, err, core.ErrCopying)
	}
	if got := must(to.Status(ctx, queue.StatusOptions{})).Queues["mail"].Pending; got != 15 {
		t.Errorf("%d pending, want 15", got)
	}
}

func TestLostAndFoundIsDurableBeforeTheStoreOpens(t *testing.T) {
	from := newFileStore(t)
	fill(from)
	to := creator(t, "memory")()
	dir := t.TempDir()
	path := filepath.Join(dir, "lost")
	for _, failing := range []string{path + ".partial", dir, ""} {
		var synced []string
		var content []byte // at the sync of the file
		sync := func(file *os.File) error {
			wantClosed(t, to)
			name := filepath.Clean(file.Name())
			synced = append(synced, name)
			if name != dir {
				content = must(os.ReadFile(name))
			} else if got := must(os.ReadFile(path)); len(got) == 0 || !bytes.Equal(got, content) {
				t.Errorf("the file has %q, but %q was synced", got, content)
			}
			if name == failing {
				return errKilled
			}
			return nil
		}
		source := damagedKeys{Source: openDamaged(t, from), gone: []string{"slot mail "}}
		_, err := Salvage(ctx, source, to, path, Options{sync: sync})
		if failing != "" {
			wantError(t, err, errKilled)
			wantClosed(t, to)
		} else if want := []string{path + ".partial", dir}; err != nil || !slices.Equal(synced, want) {
			t.Errorf("synced %q with error %v, want %q", synced, err, want)
		}
	}
}

// SQLite can lose a row without a trace, and with it an unfinished clear.
func TestSalvageDoubtsMessagesOfAQueueWithoutARecord(t *testing.T) {
	from := newFileStore(t)
	enqueue(from, "q", "a", "", 0)
	source := traceless{damagedKeys{Source: openDamaged(t, from), gone: []string{"queue q"}}}
	r := must(Salvage(ctx, source, creator(t, "file")(), filepath.Join(t.TempDir(), "lost"), Options{}))
	if r.Proven.Pending != 0 || r.Doubtful != 1 {
		t.Errorf("report: %+v", r)
	}
}

// traceless is a source that does not know which records are gone.
type traceless struct{ salvage.Source }

func (s traceless) Read(ctx context.Context) (*salvage.Remains, error) {
	r := must(s.Source.Read(ctx))
	r.Unknown = nil
	return r, nil
}

func TestSalvageRefusals(t *testing.T) {
	from := newFileStore(t)
	fill(from)
	create := creator(t, "memory")
	dir := t.TempDir()
	check(os.WriteFile(filepath.Join(dir, "taken"), []byte("mine"), 0o600))
	check(os.Symlink(from.Dir(), filepath.Join(dir, "link")))
	try := func(to store, name string) error {
		return errOf(Salvage(ctx, openDamaged(t, from), to, filepath.Join(dir, name), Options{}))
	}
	wantError(t, errOf(Salvage(ctx, from, create(), filepath.Join(dir, "lost"), Options{})), queue.ErrInvalid)
	used := create()
	fill(used)
	wantError(t, try(used, "lost"), queue.ErrNotEmpty)
	wantError(t, try(create(), "taken"), fs.ErrExist)
	wantError(t, try(create(), "link/lost"), queue.ErrInvalid)

	to := create()
	inUse := interrupting{openDamaged(t, from), func() error { return errOf(from.Enqueue(ctx, "new", queue.Message{Payload: []byte("1")})) }}
	wantError(t, errOf(Salvage(ctx, inUse, to, filepath.Join(dir, "lost"), Options{})), ErrInUse)
	wantClosed(t, to)
	check(from.Ack(ctx, must(from.Claim(ctx, "new", queue.ClaimOptions{})).Deliveries[0].Receipt))
	check(try(to, "lost"))
}
