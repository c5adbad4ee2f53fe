//go:build unix

package damage

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

// salvaged is the result of one salvage.
type salvaged struct {
	transfer.SalvageReport
	store   queue.Store
	all     []queue.Entry          // live and failed messages
	entries map[string]queue.Entry // by payload; the last one if that is repeated
	lost    string                 // the contents of the lost-and-found file, decoded
}

func (s *salvaged) add(e queue.Entry) {
	s.all = append(s.all, e)
	s.entries[string(e.Payload)] = e
}

func (s *salvaged) read(lostFile string) {
	s.entries = map[string]queue.Entry{}
	for _, state := range []queue.State{queue.Live, queue.Failed} {
		for _, e := range must(s.store.List(ctx, "", queue.ListOptions{State: state, Limit: 10_000})).Entries {
			s.add(must(s.store.Show(ctx, e.Ref())))
		}
	}
	var lost strings.Builder
	for text := range bytes.Lines(must(os.ReadFile(lostFile))) {
		var line struct {
			JSON   json.RawMessage
			Base64 []byte
		}
		check(json.Unmarshal(text, &line))
		fmt.Fprintf(&lost, "%s%s\n", line.JSON, line.Base64)
	}
	s.lost = lost.String()
}

// A mutant makes a source misbehave.
type mutant func(salvage.Source) salvage.Source

// salvage salvages the ledger's store and returns every broken promise. If whole is
// set, each message must keep its state.
func (l *ledger) salvage(whole bool, mutate mutant) (transfer.SalvageReport, error) {
	before, payloads := inspect(l.dir)
	dir := must(os.MkdirTemp(filepath.Dir(l.dir), "new"))
	defer os.RemoveAll(dir)
	var o *holdfast.Options
	defer storetest.OwnHolders(&o).CloseAll()
	to := must(holdfast.Create(ctx, filepath.Join(dir, "store"), o))
	defer to.Close()
	from := must(holdfast.OpenDamaged(ctx, l.dir, nil))
	defer from.Close()
	if mutate != nil {
		from = mutate(from.(salvage.Source))
	}
	lostFile := filepath.Join(dir, "lost")
	report, err := transfer.Salvage(ctx, from, to, lostFile, transfer.Options{})
	if err != nil {
		return report, err
	}
	if after, _ := inspect(l.dir); after != before {
		return report, errors.New("the source has changed")
	}
	if r := must(holdfast.VerifyDir(ctx, to.Dir(), nil, filestore.VerifyOptions{})); !r.OK {
		return report, fmt.Errorf("the new store has faults: %+v", r.Faults)
	}
	s := &salvaged{SalvageReport: report, store: to}
	s.read(lostFile)
	return report, errors.Join(l.checkSafe(s), l.checkComplete(s, payloads, whole), s.checkReport(), l.drain(s))
}

// checkSafe checks that no message has a state that it must not have.
func (l *ledger) checkSafe(s *salvaged) (err error) {
	for _, e := range s.all {
		j := l.jobs[string(e.Payload)]
		other := s.entries[string(e.Payload)]
		switch {
		case j == nil:
			err = errors.Join(err, fmt.Errorf("the payload %s was never enqueued", e.Payload))
		case other.Ref() != e.Ref() && !(other.Doubtful && e.Doubtful):
			// Damage can alter the generation in one of two copies of a doubtful record.
			err = errors.Join(err, fmt.Errorf("%v is repeated as %v", e.Ref(), other.Ref()))
		case e.Doubtful:
			if e.State != queue.Failed || !strings.Contains(e.Error, "may have been finished") {
				err = errors.Join(err, fmt.Errorf("doubtful message %v is %s: %q", e.Ref(), e.State, e.Error))
			}
		case e.Ref() != j.ref:
			err = errors.Join(err, fmt.Errorf("%v has become %v", j.ref, e.Ref()))
		case e.State.Live() && !j.live():
			err = errors.Join(err, fmt.Errorf("%v is pending, but had ended", j.ref))
		case e.State == queue.Failed && j.state != queue.Failed && (!j.live() || j.children == nil):
			err = errors.Join(err, fmt.Errorf("%v has failed without doubt, but was %s", j.ref, j.state))
		case e.State.Live():
			for _, child := range j.children {
				if !child.optional && child.live() && !s.entries[child.payload].State.Live() {
					err = errors.Join(err, fmt.Errorf("%v is pending without its required child %v", j.ref, child.ref))
				}
			}
		}
	}
	return err
}

// checkComplete checks that each unfinished message is in one of the three classes.
func (l *ledger) checkComplete(s *salvaged, payloads string, whole bool) (err error) {
	for _, j := range l.jobs {
		if !j.live() && (j.ended || j.state != queue.Failed) || !strings.Contains(payloads, j.payload) {
			continue
		}
		e, found := s.entries[j.payload]
		if !found && !strings.Contains(s.lost, j.payload) {
			err = errors.Join(err, fmt.Errorf("%v has vanished", j.ref))
		}
		// A parent also fails if the salvage finishes the cancellation of its child.
		if whole && (!found || e.Doubtful || e.State.Live() != j.live() && j.children == nil) {
			err = errors.Join(err, fmt.Errorf("%v was %s, but is %q: %s", j.ref, j.state, e.State, e.Error))
		}
	}
	return err
}

func (s *salvaged) checkReport() error {
	var pending, failed, doubtful int64
	for _, e := range s.all {
		switch {
		case e.Doubtful:
			doubtful++
		case e.State == queue.Failed:
			failed++
		default:
			pending++
		}
	}
	if pending != s.Proven.Pending || failed != s.Proven.Failed+s.FailedParents || doubtful != s.Doubtful {
		return fmt.Errorf("%d pending, %d failed and %d doubtful, but the report is %+v", pending, failed, doubtful, s.SalvageReport)
	}
	for name, q := range must(s.store.Status(ctx, queue.StatusOptions{})).Queues {
		if !q.Paused {
			return fmt.Errorf("queue %s is not paused", name)
		}
	}
	return nil
}

// drain reprocesses what a bulk reprocess may, and works through the new store.
// Nothing doubtful may run.
func (l *ledger) drain(s *salvaged) error {
	var changes []queue.Change
	for _, e := range s.all {
		if e.State == queue.Failed && !e.Doubtful {
			_, _ = s.store.Update(ctx, queue.ReprocessChange{Ref: e.Ref()})
		}
	}
	for _, q := range s.Queues {
		check(s.store.Resume(ctx, q.Name, queue.ResumeOptions{}))
	}
	for more := true; more; more = len(changes) > 0 {
		changes = nil
		for _, q := range s.Queues {
			for _, d := range must(s.store.Claim(ctx, q.Name, queue.ClaimOptions{Max: 100})).Deliveries {
				if e := s.entries[string(d.Payload)]; e.Doubtful {
					return fmt.Errorf("doubtful message %v was delivered", e.Ref())
				}
				changes = append(changes, queue.AckChange{Receipt: d.Receipt})
			}
		}
		if len(changes) > 0 {
			must(s.store.Update(ctx, changes...))
		}
	}
	return nil
}

func TestLedger(t *testing.T) {
	storetest.SkipUnderRace(t)
	kinds := slices.Concat(harmful, harmless)
	stores := storetest.Sized(1, 20)
	cases := storetest.Sized(len(kinds), len(kinds)*len(damages)) // per store
	seed := testrun.Seed(t)
	t.Logf("%d cases", stores*cases)
	for n := range uint64(stores) {
		t.Run(fmt.Sprint("store", n), func(t *testing.T) {
			t.Parallel()
			l := newLedger(t, seed+n)
			if _, err := l.salvage(true, nil); err != nil {
				t.Fatalf("without damage: %v", err)
			}
			r := rand.New(rand.NewPCG(seed+n, 1))
			files := filesByKind(l.dir)
			var pending, doubtful, lost, parents int64
			for i := range cases {
				report := l.damageAndSalvage(t, r, files, kinds[i%len(kinds)], (i%len(kinds)+i/len(kinds))%len(damages))
				pending += report.Proven.Pending
				doubtful += report.Doubtful
				lost += report.Lost.Messages
				parents += report.FailedParents
			}
			t.Logf("%d messages stayed pending, %d became doubtful, %d lost their payload, %d parents failed", pending, doubtful, lost, parents)
		})
	}
}

// damageAndSalvage runs one case, and leaves the store as it was.
func (l *ledger) damageAndSalvage(t *testing.T, r *rand.Rand, files map[string][]string, kind string, how int) transfer.SalvageReport {
	what := damages[how].name + " in " + kind
	defer damage(r, pick(r, files[kind]), how)()
	for slices.Contains(harmful, kind) && r.IntN(2) == 0 { // more damage elsewhere
		other := pick(r, slices.Concat(harmful, harmless))
		how := r.IntN(len(damages))
		what += ", " + damages[how].name + " in " + other
		defer damage(r, pick(r, files[other]), how)()
	}
	report, err := l.salvage(slices.Contains(harmless, kind), nil)
	if err != nil {
		t.Fatalf("%s: %v\n%s", what, err, strings.Join(report.Damage, "\n"))
	}
	return report
}

// credulous takes doubtful records for proven ones.
type credulous struct{ salvage.Source }

func (s credulous) Read(ctx context.Context) (*salvage.Remains, error) {
	r := must(s.Source.Read(ctx))
	seen := map[string]bool{}
	for _, record := range r.Doubtful {
		if !seen[record.Key] {
			r.Records = append(r.Records, record)
		}
		seen[record.Key] = true
	}
	return &salvage.Remains{Records: r.Records}, nil
}

// forgetful drops doubtful records, and writes no payload to the lost-and-found file.
type forgetful struct{ salvage.Source }

func (s forgetful) Read(ctx context.Context) (*salvage.Remains, error) {
	r := must(s.Source.Read(ctx))
	r.Doubtful = nil
	return r, nil
}

func (forgetful) Leftovers(context.Context, []*core.Payload, func(salvage.Lost) error) error {
	return nil
}

// untidy removes the temporary files of the source.
type untidy struct {
	salvage.Source
	file string
}

func (s untidy) Unchanged(context.Context) error { return os.Remove(s.file) }

func TestLedgerCatchesMutants(t *testing.T) {
	testrun.NeedFull(t, "salvages a large store three times")
	storetest.SkipUnderRace(t)
	l := newLedger(t, 1)
	files := filesByKind(l.dir)
	check(os.Remove(files["state"][0]))
	for _, test := range []struct {
		want   string
		mutate mutant
	}{
		{"is pending, but had ended", func(s salvage.Source) salvage.Source { return credulous{s} }},
		{"has vanished", func(s salvage.Source) salvage.Source { return forgetful{s} }},
		{"the source has changed", func(s salvage.Source) salvage.Source { return untidy{s, files["temporary"][0]} }},
	} {
		if _, err := l.salvage(false, test.mutate); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("got %v, want %q", err, test.want)
		}
	}
}
