//go:build linux

package seccomp

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/sandbox"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/v2/internal/storetest"
)

func init() {
	roles["exercise API"] = exerciseUnderFilter
}

// The API works under seccomp filters that kill on any forbidden call.
func TestForbiddenCallsAreNotMade(t *testing.T) {
	t.Parallel()
	for name, calls := range map[string][]string{
		"links":   slices.Concat(sandbox.Links, sandbox.SinceAndroid9),
		"android": sandbox.Android,
		"signals": {"kill", "tkill", "ptrace", "process_vm_readv"}, // liveness relies on locks alone
	} {
		t.Run(name, func(t *testing.T) {
			sandbox.Need(t)
			dir := filepath.Join(t.TempDir(), "store")
			lines, err := testrun.StartRole(t, "exercise API", dir, strings.Join(sandbox.Known(calls), ",")).Rest()
			if err != nil || !slices.Equal(lines, []string{"done"}) {
				t.Fatalf("under the filter: %v (signal %v) %q", err, testrun.KilledBy(err), lines)
			}
			storetest.MustVerify(t, dir)
		})
	}
}

func TestSeccompDetectsFaults(t *testing.T) {
	sandbox.Need(t)
	t.Setenv(storetest.FaultEnv, string(inject.RenameByLink))
	dir := filepath.Join(t.TempDir(), "store")
	_, err := testrun.StartRole(t, "exercise API", dir, strings.Join(sandbox.Known(sandbox.Links), ",")).Rest()
	if testrun.KilledBy(err) != syscall.SIGSYS {
		t.Errorf("got %v, want SIGSYS", err)
	}
}

// exerciseUnderFilter takes a store directory and the forbidden calls.
func exerciseUnderFilter(args []string) error {
	if err := sandbox.Kill(strings.Split(args[1], ",")); err != nil {
		return err
	}
	if err := storetest.ExerciseAPI(context.Background(), args[0]); err != nil {
		return err
	}
	fmt.Println("done")
	return nil
}
