package history

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
)

// rules returns the argument of every call of Model.reach.
func rules(t *testing.T) (list []string) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	call := regexp.MustCompile(`m\.reach\("(.+)"\)`)
	for _, name := range files {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range call.FindAllSubmatch(source, -1) {
			list = append(list, string(match[1]))
		}
	}
	if list == nil {
		t.Fatal("found no rules")
	}
	return list
}

// Long sequences and short primed histories each reach every rule. Run with -v
// to see how often.
func TestMixesReachEveryRule(t *testing.T) {
	long := reachedBy(t, 70, 300, false)
	short := reachedBy(t, 700, 40, true)
	for _, rule := range rules(t) {
		t.Logf("%5d %5d  %s", long[rule], short[rule], rule)
		if long[rule] == 0 || short[rule] == 0 {
			t.Errorf("not reached: %s", rule)
		}
	}
}

// reachedBy checks histories of one caller, and counts the rules that they use.
func reachedBy(t *testing.T, histories uint64, calls int, primed bool) map[string]int {
	reached := map[string]int{}
	for seed := range histories {
		clock, mix := NewClock(), Standard.With(time.Minute).Theme(seed)
		call := On(memory.New(&memory.Options{Now: clock.Now}), clock)
		m, rng := &Model{Now: Begin}, rand.New(rand.NewPCG(seed, 0))
		var known Known
		do := func(st Step) {
			got, err := call(t.Context(), st)
			if err != nil {
				t.Fatalf("seed %d: %s: %v", seed, text(st), err)
			}
			if want, ok := m.Apply(st, &got); !ok {
				t.Fatalf("seed %d: %s\n got %s\nwant %s", seed, text(st), text(got), text(want))
			}
			known.Learn(got)
		}
		if primed {
			for _, st := range mix.Prime() {
				do(st.With(known.receiptBefore(0)))
			}
		}
		m.reached = reached
		for range calls {
			do(mix.Step(rng, &known))
		}
		for _, st := range mix.ReadSteps() {
			do(st)
		}
	}
	return reached
}
