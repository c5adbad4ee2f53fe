package index

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/go-json-experiment/json"

	"example.com/holdfast/internal/crashtest/testrun"
)

// fixture is a tree whose objects are in memory.
type fixture struct {
	*Tree
	cfg                   Config
	objects               map[string][]byte
	names, reads, written int
	decodes               int
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

func newFixture(cfg Config) *fixture {
	f := &fixture{cfg: cfg, objects: map[string][]byte{}}
	f.Tree = New(f.reader())
	return f
}

func (f *fixture) reader() *Reader {
	return NewReader(func(object string, offset, size int64) ([]byte, error) {
		f.reads++
		data, ok := f.objects[object]
		if !ok {
			return nil, fs.ErrNotExist
		}
		if offset+size > int64(len(data)) {
			return nil, io.EOF
		}
		return data[offset : offset+size], nil
	}, func(_ string, text []byte) (value any, err error) {
		f.decodes++
		err = json.Unmarshal(text, &value)
		return value, err
	})
}

func (f *fixture) name() (string, error) {
	f.names++
	return strconv.Itoa(f.names), nil
}

// store adds objects and deletes those that the tree no longer needs.
func (f *fixture) store(t testing.TB, objects []Object) {
	for _, o := range objects {
		f.objects[o.Name] = o.Data
		f.written += len(o.Data)
	}
	live, err := f.Objects()
	check(t, err)
	maps.DeleteFunc(f.objects, func(name string, _ []byte) bool { return live[name] == 0 })
}

func (f *fixture) commit(t testing.TB) {
	objects, err := f.Maintain(f.cfg, f.name)
	check(t, err)
	f.store(t, objects)
}

func (f *fixture) compact(t testing.TB) {
	for depth := 0; depth >= 0; {
		var objects []Object
		var err error
		objects, depth, err = f.Compact(f.cfg, f.name, true, depth)
		check(t, err)
		f.store(t, objects)
	}
}

// reopen encodes the tree and reads it back with an empty cache.
func (f *fixture) reopen(t testing.TB) {
	buffer, err := f.AppendBuffer(nil)
	check(t, err)
	var levels []Level
	check(t, json.Unmarshal(mustMarshal(f.Levels()), &levels))
	f.Tree, err = Open(f.reader(), levels, string(buffer))
	check(t, err)
}

func (f *fixture) list(from, to string, limit int) (records []string, err error) {
	err = f.Scan(from, to, func(key string, value any) bool {
		records = append(records, fmt.Sprint(key, "=", value))
		return len(records) < limit
	})
	return records, err
}

// keyOf returns keys that need escaping, some of them in groups.
func keyOf(n int) string {
	if n/10%2 == 0 {
		return fmt.Sprintf("%06d\t%d", n/10, n%10)
	}
	return fmt.Sprintf(`%07d"é\`, n)
}

// A mirror makes the same random changes to a tree and to a map.
type mirror struct {
	*fixture
	t      *testing.T
	rng    *rand.Rand
	model  map[string]any
	serial int
}

func (m *mirror) oneOf(numbers ...int) int { return numbers[m.rng.IntN(len(numbers))] }

// change sets or deletes a run of keys, and commits half of the time.
func (m *mirror) change(remove bool) {
	start := m.rng.IntN(900)
	stride := m.oneOf(1, 1, 7, 101)
	for i := range m.oneOf(1, 5, 40, 500) {
		key := keyOf((start + i*stride) % 900)
		_, exists := m.model[key]
		m.serial++
		m.model[key] = strconv.Itoa(m.serial)
		if remove {
			delete(m.model, key)
		}
		m.Set(key, m.model[key], exists)
	}
	if m.rng.IntN(2) == 0 {
		m.commit(m.t)
	}
}

// abandonClone deletes every key of a clone, which must not affect the tree.
func (m *mirror) abandonClone() {
	m.commit(m.t)
	clone := m.Clone()
	for key := range m.model {
		clone.Set(key, nil, true)
	}
	_, err := clone.Maintain(m.cfg, m.name)
	check(m.t, err)
}

// compare reads a random range.
func (m *mirror) compare() {
	first := m.rng.IntN(900)
	from, to := keyOf(first), keyOf(first+m.oneOf(0, 3, 200, 900))
	var want []string
	for _, key := range slices.Sorted(maps.Keys(m.model)) {
		if from <= key && key < to {
			want = append(want, fmt.Sprint(key, "=", m.model[key]))
		}
	}
	for _, limit := range []int{1, 1000} {
		if got, err := m.list(from, to, limit); err != nil || !slices.Equal(got, want[:min(limit, len(want))]) {
			m.t.Fatalf("Scan = %q, %v; want the first %d of %q", got, err, limit, want)
		}
	}
	if got, err := m.Count(from, to); err != nil || got != len(want) {
		m.t.Fatalf("Count = %d, %v; want %d", got, err, len(want))
	}
	if got, err := m.Get(from); err != nil || got != m.model[from] {
		m.t.Fatalf("Get = %v, %v; want %v", got, err, m.model[from])
	}
}

func TestMatchesSortedMap(t *testing.T) {
	first := testrun.Seed(t)
	runs := uint64(20)
	if testrun.Exhaustive() {
		runs = 500
	}
	for run := range runs {
		f := newFixture(TinyConfig)
		model := map[string]any{}
		m := &mirror{fixture: f, t: t, rng: rand.New(rand.NewPCG(first, run)), model: model}
		for range 1 + m.rng.IntN(60) {
			switch m.rng.IntN(4) {
			case 0:
				m.change(false)
			case 1:
				m.change(true)
			case 2:
				m.reopen(t)
			case 3:
				m.abandonClone()
			}
			m.compare()
		}
		check(t, errors.Join(f.Check()...))
		f.compact(t)
		if f.Obsolete() != 0 || f.Stored().Entries != len(model) {
			t.Fatalf("after a full compaction: %+v, want %d entries", f.Stored(), len(model))
		}
		for name, data := range f.objects {
			if err := json.Unmarshal(data, new(any)); err != nil {
				t.Fatalf("object %s is not JSON: %v", name, err)
			}
		}
	}
}

func filled(t *testing.T, cfg Config, n int) *fixture {
	f := newFixture(cfg)
	for i := range n {
		f.Set(keyOf(i), "a value of some forty bytes, like an ID", false)
	}
	f.commit(t)
	f.compact(t)
	return f
}

func TestScanSkipsTombstones(t *testing.T) {
	const n = 60000
	f := filled(t, DefaultConfig, n)
	for i := range n - 1 {
		f.Set(keyOf(i), nil, true)
	}
	f.Set(keyOf(n/2), "reinserted", false)
	objects, _, err := f.Compact(f.cfg, f.name, true, 0) // only flushes
	check(t, err)
	f.store(t, objects)
	f.reopen(t)
	f.reads = 0
	got, err := f.list("", "z", 10)
	if err != nil || len(got) != 2 || f.Obsolete() < n || f.reads > 80 {
		t.Errorf("Scan = %q, %v after %d reads over %d obsolete entries; want 2 records in 80 reads", got, err, f.reads, f.Obsolete())
	}
}

func TestAbsentKeysReadFewBlocks(t *testing.T) {
	f := filled(t, DefaultConfig, 20000)
	f.reopen(t)
	f.reads = 0
	for n := 10; n < 20000; n += 100 {
		if value, err := f.Get(keyOf(n) + "x"); value != nil || err != nil {
			t.Fatalf("Get = %v, %v", value, err)
		}
	}
	if f.reads > 20 {
		t.Errorf("200 lookups took %d reads, want at most 20", f.reads)
	}
}

func TestCompactionIsBoundedAndKeepsUp(t *testing.T) {
	cfg := DefaultConfig
	f, largest := newFixture(cfg), 0
	for i, n := range rand.New(rand.NewPCG(1, 2)).Perm(12000) {
		f.Set(keyOf(n), strings.Repeat("x", 1000), false)
		if before := f.written; i%5 == 0 {
			f.commit(t)
			largest = max(largest, f.written-before)
		}
	}
	if limit := 20 * cfg.SegmentBytes; largest > limit {
		t.Errorf("one commit wrote %d bytes, want at most %d", largest, limit)
	}
	const maxAmplification = 32
	if ratio := int64(f.written) / f.Stored().Bytes; ratio > maxAmplification {
		t.Errorf("write amplification is %d, want at most %d", ratio, maxAmplification)
	}
	if top := f.Levels()[0].Bytes; top > int64(cfg.SegmentBytes) {
		t.Errorf("the top level grew to %d bytes", top)
	}
}

// Damage never changes what a scan returns, and Check always names the object.
func TestDamageFailsClosed(t *testing.T) {
	f := filled(t, TinyConfig, 80)
	want, err := f.list("", "z", 1000)
	check(t, err)
	for name, whole := range maps.Clone(f.objects) {
		expect := func(damage string) {
			f.reopen(t)
			if got, err := f.list("", "z", 1000); err == nil && !slices.Equal(got, want) {
				t.Fatalf("object %s %s: Scan returned other records", name, damage)
			}
			if e, ok := errors.AsType[*CorruptError](errors.Join(f.Check()...)); !ok || e.Object != name {
				t.Fatalf("object %s %s: Check = %v", name, damage, e)
			}
		}
		for i := 0; i < len(whole); i += 5 {
			f.objects[name] = slices.Clone(whole)
			f.objects[name][i] ^= 1
			expect(fmt.Sprint("changed at byte ", i))
		}
		f.objects[name] = whole[:len(whole)/2]
		expect("truncated")
		delete(f.objects, name)
		expect("missing")
		f.objects[name] = whole
	}
}

func FuzzParseLines(f *testing.F) {
	f.Add("[\"a\\t\",1,{\"b\":2}],\n[\"c\",-1,null]\n")
	f.Fuzz(func(t *testing.T, text string) {
		entries, err := parseLines(text)
		if err != nil {
			return
		}
		var encoded []byte
		for i, e := range entries {
			e.line = ""
			encoded = e.appendLine(encoded, i == len(entries)-1)
		}
		if again, err := parseLines(string(encoded)); err != nil || !slices.EqualFunc(again, entries, func(a, b entry) bool { a.line = b.line; return a == b }) {
			t.Errorf("round trip of %q = %v, %v; want %v", text, again, err, entries)
		}
	})
}

// A step that went back behind its cursor could stay there forever, because new
// entries keep arriving. The level would then grow without limit.
func TestCompactionStepAdvances(t *testing.T) {
	f := newFixture(TinyConfig)
	c := f.newCompaction(f.cfg, f.name, make([]Level, 2))
	for depth, stride := range []int{50, 1} {
		var entries []entry
		for i := 0; i < 1000; i += stride {
			entries = append(entries, entry{key: fmt.Sprintf("%04d", i), value: "1", delta: depth})
		}
		segments, err := c.write(entries)
		check(t, err)
		c.setLevel(depth, segments)
	}
	c.levels[0].Cursor = "0500"
	check(t, c.step(0))
	if upper := c.levels[0]; upper.Cursor <= "0500" || upper.Entries >= 20 || upper.Segments[0].First != "0000" {
		t.Errorf("upper level = %+v; want only entries after 0500 moved", upper)
	}
}

func TestCacheOfLargeRecordsIsBounded(t *testing.T) {
	f, value := newFixture(DefaultConfig), strings.Repeat("x", 32<<10)
	n := maxCacheBytes/len(value) + 10
	for i := range n {
		f.Set(strconv.Itoa(i), value, false)
	}
	f.commit(t)
	if kept := f.version.r.written.bytes; kept > maxWrittenBytes || kept < maxWrittenBytes/2 {
		t.Errorf("kept %d bytes of the written segments, want nearly %d", kept, maxWrittenBytes)
	}
	f.reopen(t)
	readsOf := func(i int) int {
		before := f.reads
		_, err := f.Get(strconv.Itoa(i))
		check(t, err)
		return f.reads - before
	}
	for i := range n {
		readsOf(i)
	}
	if recent, oldest := readsOf(n/2), readsOf(0); recent != 0 || oldest != 1 {
		t.Errorf("%d reads for a recent record and %d for the oldest, want 0 and 1", recent, oldest)
	}
}
