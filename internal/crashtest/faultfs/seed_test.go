//go:build unix

package faultfs

import (
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// Seeds are reproducible, but differ between processes.
func TestSeed(t *testing.T) {
	d := simfs.NewDisk()
	d.MkdirAll("/store")
	moment := func(d *simfs.Disk) (list [2][2]uint64) {
		w := Wrap(d.Process(), Plan{})
		for i := range list {
			var ok bool
			if list[i], ok = Seed(w); !ok {
				t.Fatal("none")
			}
		}
		return list
	}
	a := moment(d.Clone())
	if b := moment(d.Clone()); a != b || a[0] == a[1] {
		t.Errorf("%v and %v", a, b)
	}
	d.WriteRaw("/store/x", nil)
	if b := moment(d); a == b {
		t.Errorf("%v before and after a change", a)
	}
	if _, ok := Seed(d.Process()); ok {
		t.Error("an unwrapped process has a seed")
	}
	if _, ok := Seed(Wrap(fsguard.OS(), Plan{})); ok {
		t.Error("the real filesystem has a seed")
	}
}
