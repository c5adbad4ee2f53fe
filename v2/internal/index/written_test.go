package index

import (
	"errors"
	"slices"
	"testing"
)

func TestWrittenRecordsAreNotReadBack(t *testing.T) {
	f, model := threeLevels(t)
	f.reads = 0
	for key, want := range model {
		if got, err := f.Get(key); err != nil || got != want {
			t.Fatalf("Get(%q) = %v, %v; want %v", key, got, err, want)
		}
	}
	got, err := f.list("", "z", 1000)
	if err != nil || len(got) != len(model) || f.reads != 0 || f.decodes != 0 {
		t.Errorf("Scan = %d records, %v after %d reads and %d decodes; want none of either", len(got), err, f.reads, f.decodes)
	}
}

func TestGetDecodesOnce(t *testing.T) {
	f := filled(t, TinyConfig, 20)
	f.reopen(t)
	for range 2 {
		_, err := f.Get(keyOf(3))
		check(t, err)
	}
	if f.decodes != 1 {
		t.Errorf("got %d decodes, want 1", f.decodes)
	}
}

func TestDamageToAWrittenSegmentIsFound(t *testing.T) {
	f := filled(t, TinyConfig, 5)
	name := f.Levels()[0].Segments[0].Object
	f.objects[name] = slices.Clone(f.objects[name])
	f.objects[name][len(segmentPrefix)+3] ^= 1
	wantDamage := func(call string, err error) {
		if e, ok := errors.AsType[*CorruptError](err); !ok || e.Object != name {
			t.Errorf("%s = %v, want damage to object %s", call, err, name)
		}
	}
	wantDamage("Check", errors.Join(f.Check()...))
	f.Set(keyOf(1), "second", true)
	_, _, err := f.Compact(f.cfg, f.name, true, 0)
	wantDamage("Compact", err)
	_, err = f.Get(keyOf(0))
	wantDamage("Get after Compact", err)
}

// The segments of a failed commit stay cached, but are not served even if
// another writer uses their names.
func TestSegmentsOfAFailedCommitAreNotServed(t *testing.T) {
	f := filled(t, TinyConfig, 5)
	base := f.Tree
	names := f.names
	f.Tree = base.Clone()
	f.Set(keyOf(1), "failed", true)
	_, _, err := f.Compact(f.cfg, f.name, true, 0)
	check(t, err)

	f.names = names
	f.Tree = base.CloneWith(f.reader())
	f.Set(keyOf(1), "stored", true)
	f.compact(t)
	if got, err := f.CloneWith(base.version.r).Get(keyOf(1)); err != nil || got != "stored" {
		t.Errorf("Get = %v, %v; want stored", got, err)
	}
}
