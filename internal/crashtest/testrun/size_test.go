package testrun

import (
	"flag"
	"fmt"
	"testing"
)

// named is a Recorder with the name of another test.
type named struct {
	Recorder
	name string
}

func (n *named) Name() string { return n.name }

func TestSample(t *testing.T) {
	run := flag.Lookup("test.run").Value
	defer run.Set(run.String())
	for _, c := range []struct {
		name, full, exhaustive, run string
		least, most                 int
	}{
		{name: "quick", least: 200, most: 300},
		{name: "full", full: "1", least: 1000, most: 1000},
		{name: "exhaustive", exhaustive: "1", least: 1000, most: 1000},
		{name: "selected", run: "TestIt", least: 1000, most: 1000},
	} {
		t.Setenv("HOLDFAST_FULL", c.full)
		t.Setenv("HOLDFAST_EXHAUSTIVE", c.exhaustive)
		if err := run.Set(c.run); err != nil {
			t.Fatal(err)
		}
		ran := 0
		for i := range 1000 {
			test := &named{name: fmt.Sprint("TestIt/", i)}
			Sample(test, 4)
			if test.Calls == "" {
				ran++
			}
		}
		if ran < c.least || ran > c.most {
			t.Errorf("%s: %d of 1000 tests ran, want %d to %d", c.name, ran, c.least, c.most)
		}
	}
}
