//go:build unix

package storetest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// AwaitStopped blocks until every thread of the process has stopped. Checking
// only the main thread is not enough: another one could still take a lock.
func AwaitStopped(t testing.TB, pid int) {
	running := func(stat string) bool {
		text, _ := os.ReadFile(stat) // if the thread has exited, the next listing omits it
		_, state, _ := strings.Cut(string(text), ") ")
		return !strings.HasPrefix(state, "T") && !strings.HasPrefix(state, "Z")
	}
	for {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
		Must(t, err)
		if len(threads) == 0 { // no /proc
			_, err := unix.Wait4(pid, nil, unix.WUNTRACED, nil)
			Must(t, err)
		}
		if !slices.ContainsFunc(threads, running) {
			return
		}
	}
}

// Each test in this file proves that one harness can fail.

// FaultEnv passes an inject.FSFault to a child process.
const FaultEnv = "HOLDFAST_TEST_FAULT"

var StdoutMu sync.Mutex

func GaugesOf(t testing.TB, s *holdfast.Store) queue.QueueStatus {
	t.Helper()
	st, err := s.Status(t.Context(), queue.StatusOptions{})
	if err != nil || !st.Confirmed {
		t.Fatalf("status: %+v %v", st, err)
	}
	return st.Queues["mail"]
}
