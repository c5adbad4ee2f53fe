//go:build unix

package consume

import (
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
)

// Progress from a work command must not shorten the worker's lease.
func TestExtendDefaultsToTheWorkersLease(t *testing.T) {
	s := clitest.NewStore(t)
	cmd := clitest.Command(s.Dir, "extend", s.Claimed("q", "m", "1h").Receipt, "--progress", "1")
	cmd.Env = append(cmd.Env, "HOLDFAST_LEASE=none")
	if out, err := cmd.Output(); err != nil || !strings.Contains(string(out), "no deadline") {
		t.Errorf("got %q, %v", out, err)
	}
}
