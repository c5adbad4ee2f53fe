package overlay

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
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

func TestBehavesLikeAMap(t *testing.T) {
	defer func(n int) { maxCached = n }(maxCached)
	keys, records := rapid.StringMatching(`[a-f]{1,2}`), rapid.IntRange(1, 3).AsAny()
	rapid.Check(t, func(t *rapid.T) {
		maxCached = rapid.IntRange(0, 40).Draw(t, "cache")
		stored := mapSource(rapid.MapOfN(keys, records, 12, 30).Draw(t, "stored"))
		o, want := &Overlay{Source: stored}, maps.Clone(stored)
		get := func(t *rapid.T) {
			key := keys.Draw(t, "key")
			if got, _ := o.Get(key); got != want[key] {
				t.Fatalf("got %v, want %v", got, want[key])
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"get": get,
			"set": func(t *rapid.T) {
				key, record := keys.Draw(t, "key"), rapid.OneOf(records, rapid.Just[any](nil)).Draw(t, "record")
				o.Set(key, record, want[key] != nil)
				want.set(key, record)
			},
			"scan": func(t *rapid.T) {
				from, to := keys.Draw(t, "from"), keys.Draw(t, "to")
				all, _ := o.Count(from, to)
				few, _ := o.CountUpTo(from, to, 3)
				var got []string
				_ = o.Scan(from, to, func(key string, record any) bool {
					get(t)
					got = append(got, key)
					return record == want[key]
				})
				if want := want.keys(from, to); !slices.Equal(got, want) || all != len(want) || few != min(all, 3) {
					t.Fatalf("got %q and counts %d and %d, want %q", got, all, few, want)
				}
			},
			"flush": func(t *rapid.T) {
				changes, _ := o.Flush(func(string) bool { return true })
				for _, c := range changes {
					if c.Old != stored[c.Key] {
						t.Fatalf("change %v replaces %v", c, stored[c.Key])
					}
					stored.set(c.Key, c.New)
				}
				if !maps.Equal(stored, want) {
					t.Fatalf("stored %v, want %v", stored, want)
				}
			},
		})
	})
}
