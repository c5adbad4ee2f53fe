package history

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/testrun"
)

// modelRules returns the argument of every call of Model.reach.
func modelRules(t *testing.T) (list []string) {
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

// Histories as short as those of a linearizability check reach every rule. A long
// sequence starts in the same way. Run with -v to see the counts.
func TestMixesReachEveryRule(t *testing.T) {
	testrun.NeedFull(t, "generates thousands of histories")
	const often, limit = 3, 5000
	all, reached := modelRules(t), map[string]int{}
	rare := func(rule string) bool { return reached[rule] < often }
	var histories uint64
	for ; histories < limit && slices.ContainsFunc(all, rare); histories++ {
		countRules(t, histories, reached)
	}
	t.Logf("%d histories", histories)
	for _, rule := range all {
		t.Logf("%5d  %s", reached[rule], rule)
		if rare(rule) {
			t.Errorf("reached only %d times: %s", reached[rule], rule)
		}
	}
}

// countRules checks a history of one caller, and counts the rules that it uses
// after priming.
func countRules(t *testing.T, seed uint64, reached map[string]int) {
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
	for _, st := range mix.Prime() {
		do(st.With(known.receiptBefore(0)))
	}
	m.reached = reached
	for range 40 {
		do(mix.Step(rng, &known))
	}
}
