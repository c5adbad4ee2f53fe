package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"example.com/holdfast/internal/crashtest/sandbox"
	"example.com/holdfast/internal/crashtest/testrun"
)

func init() {
	Roles["confined"] = func(args []string) error {
		calls, m := sandbox.Android, realMachine()
		m.TestStore = func(context.Context, string) error { return nil } // the store has its own such test
		if args[1] == "links" {
			calls = slices.Concat(calls, sandbox.Links)
			m.Skip = map[string]string{"hard_link": "forbidden by the filter"}
		}
		if err := sandbox.Kill(sandbox.Known(calls)); err != nil {
			return err
		}
		r, err := m.Examine(context.Background(), args[0])
		if err != nil {
			return err
		}
		signals, err := json.Marshal(r)
		fmt.Println(string(signals))
		return err
	}
}

// All checks run under Android's filter. All except the hard link check also
// run under a filter that kills on links.
func TestChecksUnderTheAndroidFilter(t *testing.T) {
	sandbox.Need(t)
	for filter, want := range map[string]checkOutcome{"android": outcomePassed, "links": outcomeSkipped} {
		lines, err := testrun.StartRole(t, "confined", t.TempDir(), filter).Rest()
		if err != nil || len(lines) != 1 {
			t.Fatalf("%s: %v (signal %v) %q", filter, err, testrun.KilledBy(err), lines)
		}
		var r examReport
		if err := json.Unmarshal([]byte(lines[0]), &r); err != nil {
			t.Fatal(err)
		}
		if link, _ := r.Check("hard_link"); link.Outcome != want {
			t.Errorf("%s: %+v", filter, link)
		}
		if len(r.Checks) != len(checkNames())+1 || len(r.WithSeverity(severityFail)) > 0 {
			t.Errorf("%s: %d checks, failed: %s", filter, len(r.Checks), checksWith(r, severityFail))
		}
	}
}
