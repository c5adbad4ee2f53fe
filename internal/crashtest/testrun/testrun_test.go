package testrun

import "testing"

func TestSkip(t *testing.T) {
	for all, want := range map[string]string{
		"":  "skipped: no disk\n",
		"0": "skipped: no disk\n",
		"1": "failed: may not be skipped here: no disk\nskipped: no disk\n", // a real test would stop at Fatalf
	} {
		t.Run("HOLDFAST_REQUIRE_ALL="+all, func(t *testing.T) {
			t.Setenv("HOLDFAST_REQUIRE_ALL", all)
			var got Recorder
			Skip(&got, "no disk")
			if got.Calls != want {
				t.Errorf("got %q, want %q", got.Calls, want)
			}
		})
	}
}
