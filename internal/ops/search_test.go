package ops

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
)

func TestSearchPages(t *testing.T) {
	ctx, s := t.Context(), memory.New(nil)
	var all, rare []string
	for _, name := range []string{"a", "b/c"} {
		ms := make([]queue.Message, 2500)
		for i := range ms {
			ms[i] = queue.Message{ID: fmt.Sprint(name[:1], i), Payload: []byte("1"), Delay: time.Hour}
			if all = append(all, ms[i].ID); i%400 == 0 {
				ms[i].Key, rare = "Rare", append(rare, ms[i].ID)
			}
		}
		if _, err := s.EnqueueBatch(ctx, name, ms); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.Load(ctx, "b/c", "b2499", queue.LoadOptions{}); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		filter                        Filter
		limit, budget, pages, scanned int
		want                          []string
	}{
		"full pages across queues": {Filter{}, 1000, 10_000, 5, 5000, all},
		"a state needs no scan":    {Filter{State: queue.Processing}, 10, 10, 1, 1, []string{"b2499"}},
		"a key needs no scan":      {Filter{Key: "Rare"}, 100, 100, 1, 14, rare},
		"pages end inside a batch": {Filter{Text: "rARE"}, 2, 10_000, 7, 5000, rare},
		"the budget ends a page":   {Filter{Text: "b2498"}, 10, 500, 5, 5000, []string{"b2498"}},
	} {
		var got []string
		pages, scanned := 0, 0
		for after := ""; pages == 0 || after != ""; pages++ {
			p, err := Search(ctx, s, c.filter, after, c.limit, c.budget)
			if err != nil || len(p.Entries) > c.limit {
				t.Fatalf("%s: %d entries, %v", name, len(p.Entries), err)
			}
			for _, e := range p.Entries {
				got = append(got, e.ID)
			}
			after, scanned = p.Next, scanned+p.Scanned
		}
		if !slices.Equal(got, c.want) || pages != c.pages || scanned != c.scanned {
			t.Errorf("%s: got %d of %d messages in %d pages, want %d of %d in %d", name, len(got), scanned, pages, len(c.want), c.scanned, c.pages)
		}
	}
}

func TestShortTextSkipsRandomNames(t *testing.T) {
	const id = "01940312-7403-7abc-8def-0123456ab403"
	e := queue.Entry{ID: id, FailedName: id + "~f403e9c1.0", Key: "user-77", Error: "child q/" + id + " failed: HTTP 500"}
	for text, want := range map[string]bool{
		"403": false, "500": true, "77": true, id: true, id[:8]: true, id[28:]: true, e.FailedName: true,
	} {
		if got := (Filter{Text: text}).matcher()(e); got != want {
			t.Errorf("%q matches: %v, want %v", text, got, want)
		}
	}
}
