//go:build unix

package testrun

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// mustFailEnv holds the name of the test whose body a child process runs.
const mustFailEnv = "HOLDFAST_TEST_MUST_FAIL"

// MustFail checks that body fails t with output that matches the regular
// expression want. Package testing cannot undo a failure, so MustFail reruns
// the current test in a child process and calls body only there. Call it at
// most once per test or subtest.
func MustFail(t *testing.T, want string, body func()) {
	t.Helper()
	if os.Getenv(mustFailEnv) == t.Name() {
		body()
		return
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := RoleCommand(t, "", "-test.run="+pattern, "-test.failfast", "-test.timeout=5m")
	cmd.Env = append(cmd.Env, mustFailEnv+"="+t.Name())
	out, err := cmd.Output()
	if err == nil {
		t.Fatalf("the injected fault was not detected:\n%s", out)
	}
	line := regexp.MustCompile(".*(?:" + want + ").*").Find(out)
	if line == nil {
		t.Fatalf("the failure does not match %q: %v\n%.4000s", want, err, out)
	}
	t.Logf("detected: %.300s", strings.TrimSpace(string(line)))
}
