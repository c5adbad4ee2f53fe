//go:build unix

package holdfast

import (
	"os"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/fsguard"
)

func TestStatus(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		s, d := newTestStore(t, w)
		want := func(want Status) {
			t.Helper()
			before := d.tree(t)
			got, err := s.Status(t.Context())
			if err != nil || got != want {
				t.Errorf("got %+v, %v; want %+v", got, err, want)
			}
			wantUnchanged(t, before, d.tree(t))
		}
		want(Status{})
		mustWrite(t, d.at("a.json"), `1`)
		mustWrite(t, d.at("b.json"), `{`) // no JSON, but an entry
		want(Status{Pending: 2})
		mustWrite(t, d.at("c.processing"), `1`)
		mustWrite(t, d.at("c.json"), `2`)
		want(Status{Pending: 3, Processing: 1})
		mustDo(t, os.Link(d.at("c.processing"), d.at("d.processing")), os.Link(d.at("c.processing"), d.at("d.json")))
		want(Status{Pending: 4, Processing: 2})
		mustWrite(t, d.at("e.delivered"), ``)
		mustWrite(t, d.at(namesOf("a").lock), ``)
		mustWrite(t, d.at(namesOf("a").lock+reclaimSuffix), ``)
		mustWrite(t, d.at("x.1.y.tmp"), ``)
		mustDo(t, os.MkdirAll(d.at(retirementsDir, "a.json"), 0o700))
		mustWrite(t, d.at(retirementsDir, "a.json", retiredEntry), ``)
		mustWrite(t, d.failed+"/f.json", ``)
		mustWrite(t, d.failed+"/g.processing", ``)
		mustWrite(t, d.failed+"/h.tmp", ``)
		mustWrite(t, d.at(".x.json"), ``)
		want(Status{Pending: 4, Processing: 2, Failed: 1, Delivered: 1, Retirements: true, Locks: 2, Temporary: 1})
	})
}

// I/O errors must not be reported as zero counts.
func TestStatusFails(t *testing.T) {
	for _, c := range []struct {
		op   fsguard.Op
		path string
		n    int // of the matching operations, the one that fails
	}{
		{fsguard.OpReadDir, ".", 1}, {fsguard.OpReadDir, ".", 2}, {fsguard.OpLstat, "a.json", 1}, {fsguard.OpLstat, "f.json", 1}, {fsguard.OpOpenDir, ".", 1}, {fsguard.OpStat, "", 1}, {fsguard.OpStat, "", 2},
	} {
		d := newTestDirs(t)
		w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
		s := d.open(t, variant{Auto, HardLink}, Options{fs: w})
		mustWrite(t, d.at("a.json"), `1`)
		mustWrite(t, d.failed+"/f.json", `1`)
		seen := 0
		w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool {
			if op != c.op || c.path != "" && path != c.path {
				return false
			}
			seen++
			return seen == c.n
		}, syscall.EIO, 1))
		st, err := s.Status(t.Context())
		wantError(t, string(c.op)+" "+c.path, err, syscall.EIO)
		if st.Failed > 0 || !w.Fired() {
			t.Errorf("%s %s: %+v, fired %t", c.op, c.path, st, w.Fired())
		}
		w.Arm(faultfs.Plan{})
		if st, err := s.Status(t.Context()); err != nil || st != (Status{Pending: 1, Failed: 1}) {
			t.Errorf("afterwards %+v, %v", st, err)
		}
		if open := w.Open(); len(open) != 2 {
			t.Errorf("left open: %q", open)
		}
	}
}

// An entry removed after the listing still counts.
func TestStatusIgnoresVanishedFiles(t *testing.T) {
	d := newTestDirs(t)
	w := faultfs.Wrap(fsguard.OS(), faultfs.Plan{})
	s := d.open(t, variant{Auto, HardLink}, Options{fs: w})
	mustWrite(t, d.at("a.json"), `1`)
	mustWrite(t, d.at("b.json"), `1`)
	w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool {
		if op == fsguard.OpLstat && path == "a.json" {
			mustDo(t, os.Remove(d.at("b.json")))
		}
		return false
	}, nil, 0))
	if st, err := s.Status(t.Context()); err != nil || st.Pending != 2 {
		t.Errorf("status %+v, %v", st, err)
	}
}
