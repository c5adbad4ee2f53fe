package clock

import "testing"

func TestClockAdvances(t *testing.T) {
	first, ok := SinceBoot()
	if !ok || first <= 0 {
		t.Fatalf("the time since boot: %v, %v", first, ok)
	}
	if second, ok := SinceBoot(); !ok || second < first {
		t.Errorf("after %v: %v, %v", first, second, ok)
	}
}

func TestIDIsStable(t *testing.T) {
	if id := BootID(); len(id) != 36 || BootID() != id {
		t.Errorf("boot ids %q and %q", id, BootID())
	}
}
