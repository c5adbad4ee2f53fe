//go:build unix

package testrun

import "testing"

// StartsProcess skips only in a confined run.
func TestStartsProcess(t *testing.T) {
	for _, how := range []string{"", "as-app"} {
		t.Run("confined "+how, func(t *testing.T) {
			t.Setenv(ConfinedEnv, how)
			skipped := true
			t.Run("starts", func(t *testing.T) {
				defer func() { skipped = t.Skipped() }()
				StartsProcess(t)
			})
			if skipped != (how != "") {
				t.Errorf("skipped: %v", skipped)
			}
		})
	}
}
