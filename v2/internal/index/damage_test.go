package index

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"syscall"
	"testing"
)

// threeLevels returns a tree that has segments in at least three levels.
func threeLevels(t *testing.T) (*fixture, map[string]any) {
	f := newFixture(TinyConfig)
	model := map[string]any{}
	for i := range 300 {
		key := keyOf(i * 7 % 300)
		model[key] = "first"
		f.Set(key, model[key], false)
		f.commit(t)
	}
	if len(f.Levels()) < 3 {
		t.Fatalf("got %d levels", len(f.Levels()))
	}
	return f, model
}

// rewriteAll changes or deletes every key three times, with a commit for each.
// Unlike fixture.commit, it reads no manifest.
func rewriteAll(t *testing.T, f *fixture, model map[string]any) {
	for i := range 900 {
		key := keyOf(i * 11 % 300)
		_, exists := model[key]
		model[key] = strconv.Itoa(i)
		if i%7 == 0 {
			delete(model, key)
		}
		f.Set(key, model[key], exists)
		objects, err := f.Maintain(f.cfg, f.name)
		check(t, err)
		for _, o := range objects {
			f.objects[o.Name] = o.Data
		}
	}
}

func TestCommitsContinueBesideDamage(t *testing.T) {
	sample, _ := threeLevels(t)
	marked := 0
	for _, name := range slices.Sorted(maps.Keys(sample.objects)) {
		f, model := threeLevels(t)
		whole := f.objects[name]
		f.objects[name] = slices.Clone(whole)
		f.objects[name][len(whole)/3] ^= 1
		f.reopen(t)

		rewriteAll(t, f, model)
		buffer, err := f.AppendBuffer(nil)
		check(t, err)
		if len(buffer) > f.cfg.MaxBufferBytes || len(f.Levels()) > 2*len(sample.Levels())+1 {
			t.Errorf("object %s: the buffer has %d bytes, and there are %d levels", name, len(buffer), len(f.Levels()))
		}
		f.reopen(t)
		for i := range 300 {
			got, err := f.Get(keyOf(i))
			if e, ok := errors.AsType[*CorruptError](err); ok && e.Object == name {
				continue
			}
			if err != nil || got != model[keyOf(i)] {
				t.Fatalf("object %s: Get(%q) = %v, %v; want %v", name, keyOf(i), got, err, model[keyOf(i)])
			}
		}
		for _, d := range f.Damaged() {
			marked++
			if _, _, err := f.Compact(f.cfg, f.name, true, 0); err == nil || d.Object != name {
				t.Errorf("object %s: the mark is %+v, and Compact = %v", name, d, err)
			}
		}

		f.objects[name] = whole
		f.compact(t)
		check(t, errors.Join(f.Check()...))
		if firstDamaged(f.Levels()) < len(f.Levels()) || f.Stored().Entries != len(model) {
			t.Errorf("object %s: after it was restored, the levels are %+v; want %d entries", name, f.Levels(), len(model))
		}
	}
	if marked < len(sample.objects)/2 {
		t.Errorf("compaction met only %d of %d damaged objects", marked, len(sample.objects))
	}
}

func TestOnlyDamageIsMarked(t *testing.T) {
	for errno, wantMark := range map[syscall.Errno]bool{syscall.EIO: true, syscall.EMFILE: false} {
		f, _ := threeLevels(t)
		f.version.r.read = func(string, int64, int64) ([]byte, error) { return nil, errno }
		for i := range 300 {
			f.Set(keyOf(i), "second", true)
		}
		_, err := f.Maintain(f.cfg, f.name)
		if marked := f.Damaged() != nil; marked != wantMark || errors.Is(err, errno) == wantMark {
			t.Errorf("%v: Maintain = %v, and the marks are %v", errno, err, f.Damaged())
		}
	}
}
