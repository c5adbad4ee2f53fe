package tables

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

type mapSource map[string]any

func (m mapSource) keys(from, to string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(k string) bool { return k < from || k >= to })
}

func (m mapSource) set(key string, record any) {
	if m[key] = record; record == nil {
		delete(m, key)
	}
}

func (m mapSource) Load(from, to string, limit int, add func(string, any)) (string, error) {
	for i, key := range m.keys(from, "z") {
		if i == limit || key >= to {
			return key, nil
		}
		add(key, m[key])
	}
	return "z", nil
}

func (m mapSource) Count(from, to string) (int, error) { return len(m.keys(from, to)), nil }

// A mirror makes the same random changes to a cache and to a map.
type mirror struct {
	t            *testing.T
	rng          *rand.Rand
	overlay      *cache
	stored, want mapSource
}

// key returns a short key in one of two tables.
func (m *mirror) key() string {
	prefixes := []string{"note q last:", "note q unique:", "slot q "}
	letters := []byte{'a' + byte(m.rng.IntN(4)), 'a' + byte(m.rng.IntN(3))}
	return prefixes[m.rng.IntN(len(prefixes))] + string(letters[:1+m.rng.IntN(2)])
}

func (m *mirror) get() {
	key := m.key()
	if got, _ := m.overlay.Get(key); got != m.want[key] {
		m.t.Fatalf("got %v, want %v", got, m.want[key])
	}
}

func (m *mirror) set() {
	key := m.key()
	record := []any{nil, nil, 1, 2, 3}[m.rng.IntN(5)]
	m.overlay.Set(key, record, m.want[key] != nil)
	m.want.set(key, record)
}

func (m *mirror) scan() {
	from, to := m.key(), m.key()
	all, _ := m.overlay.Count(from, to)
	few, _ := m.overlay.CountUpTo(from, to, 3)
	var got []string
	_ = m.overlay.Scan(from, to, func(key string, record any) bool {
		m.get()
		got = append(got, key)
		return record == m.want[key]
	})
	want := m.want.keys(from, to)
	oneTable := rangeIndex(from) == rangeIndex(to)
	if !slices.Equal(got, want) || oneTable && (all != len(want) || few != min(all, 3)) {
		m.t.Fatalf("got %q and counts %d and %d, want %q", got, all, few, want)
	}
}

func (m *mirror) flush() {
	changes, _ := m.overlay.Flush(func(string) bool { return true })
	for _, c := range changes {
		if c.Old != m.stored[c.Key] {
			m.t.Fatalf("change %v replaces %v", c, m.stored[c.Key])
		}
		m.stored.set(c.Key, c.New)
	}
	if !maps.Equal(m.stored, m.want) {
		m.t.Fatalf("stored %v, want %v", m.stored, m.want)
	}
}

type countingSource struct {
	mapSource
	loads int
}

func (s *countingSource) Load(from, to string, limit int, add func(string, any)) (string, error) {
	s.loads++
	return s.mapSource.Load(from, to, limit, add)
}

func TestGrowingTableEvictsOnlyItsOwnRecords(t *testing.T) {
	defer func(n int) { maxCached = n }(maxCached)
	maxCached = 10
	source := &countingSource{mapSource: mapSource{"group q a": 1, "note q unique:a": 2}}
	c := &cache{source: source}
	loads := func(keys ...string) int {
		source.loads = 0
		for _, key := range keys {
			_, _ = c.Get(key)
		}
		return source.loads
	}
	loads("group q a", "note q unique:a", "note q last:")
	for i := range 2 * maxCached {
		c.Set(fmt.Sprint("note q last:", i), 1, false)
	}
	_, _ = c.Flush(func(string) bool { return true })
	if kept, evicted := loads("group q a", "note q unique:a"), loads("note q last:1"); kept != 0 || evicted != 1 {
		t.Errorf("got %d and %d loads, want 0 and 1", kept, evicted)
	}
}

func TestBehavesLikeAMap(t *testing.T) {
	defer func(n int) { maxCached = n }(maxCached)
	for seed := range uint64(300) {
		m := &mirror{t: t, rng: rand.New(rand.NewPCG(seed, 0)), stored: mapSource{}}
		maxCached = m.rng.IntN(41)
		for range 12 + m.rng.IntN(30) {
			m.stored[m.key()] = 1 + m.rng.IntN(3)
		}
		m.want = maps.Clone(m.stored)
		m.overlay = &cache{source: m.stored}
		actions := []func(){m.get, m.set, m.scan, m.flush}
		for range 60 {
			actions[m.rng.IntN(len(actions))]()
		}
	}
}
