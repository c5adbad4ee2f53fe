//go:build unix

// Package exampletest holds the fixtures that the examples' tests share.
package exampletest

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// Check stops the test if err is not nil.
func Check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Need calls testrun.Skip unless all the programs are installed.
func Need(t *testing.T, programs ...string) {
	t.Helper()
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			testrun.Skip(t, err.Error())
		}
	}
}

// InstallCommand builds holdfast and puts it on the PATH.
func InstallCommand(t *testing.T) {
	dir := t.TempDir()
	// Unlike go build, go run keeps the linked program in the build cache.
	Run(t, "go", "run", "-exec", "cp", "example.com/holdfast/cmd/holdfast", dir)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

// NewStore creates a file store and returns it with its directory.
func NewStore(t *testing.T) (queue.Store, string) {
	dir := filepath.Join(t.TempDir(), "store")
	s, err := holdfast.Create(t.Context(), dir, &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	Check(t, err)
	t.Cleanup(func() { Check(t, s.Close()) })
	return s, dir
}

// Run returns the output of a program, which must succeed.
func Run(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// Start starts cmd and returns a function that kills its process group. That
// also happens when the test ends.
func Start(t *testing.T, cmd *exec.Cmd) (kill func()) {
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	Check(t, cmd.Start())
	kill = sync.OnceFunc(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have exited
		_ = cmd.Wait()                                      // reports the signal
	})
	t.Cleanup(kill)
	return kill
}

// Await returns the status of a queue as soon as done accepts it.
func Await(t *testing.T, s queue.Store, name string, done func(queue.QueueStatus) bool) queue.QueueStatus {
	t.Helper()
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		status, err := s.Status(t.Context(), queue.StatusOptions{Queues: []string{name}})
		Check(t, err)
		q := status.Queues[name]
		if done(q) {
			return q
		}
		if time.Since(start) > 3*time.Minute {
			t.Fatalf("timed out with status %+v", q)
		}
	}
}
