//go:build unix

package testrun

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
)

// RoleEnv is the environment variable that selects the role.
const RoleEnv = "HOLDFAST_TEST_ROLE"

// Main runs the selected role, or else the tests through CheckLeaks, and exits.
// Call it from TestMain.
func Main(m *testing.M, roles map[string]func(args []string) error) {
	name := os.Getenv(RoleEnv)
	if name == "" {
		os.Exit(CheckLeaks(m))
	}
	role, ok := roles[name]
	if !ok {
		fmt.Fprintf(os.Stderr, "no role %q\n", name)
		os.Exit(2)
	}
	if err := role(os.Args[1:]); err != nil {
		fmt.Fprintf(os.Stderr, "role %s: %v\n", name, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// RoleCommand returns a command that runs role and is killed when the test
// ends. It skips the test in a confined run.
func RoleCommand(t testing.TB, role string, args ...string) *exec.Cmd {
	t.Helper()
	StartsProcess(t)
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), exe, args...)
	cmd.Env = append(os.Environ(), RoleEnv+"="+role)
	cmd.Stderr = os.Stderr
	return cmd
}

// A Process is a running child with pipes to its stdin and stdout.
type Process struct {
	Cmd *exec.Cmd
	In  io.WriteCloser
	Out *bufio.Scanner
}

// StartRole starts a role.
func StartRole(t testing.TB, role string, args ...string) *Process {
	t.Helper()
	return StartCommand(t, RoleCommand(t, role, args...))
}

// StartCommand starts a result of RoleCommand.
func StartCommand(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if cmd.ProcessState == nil { // reap the child that t.Context killed
			_ = cmd.Wait()
		}
	})
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 1<<20)
	return &Process{cmd, in, lines}
}

// Line returns the child's next output line, or fails the test.
func (p *Process) Line(t testing.TB) string {
	t.Helper()
	if !p.Out.Scan() {
		t.Fatalf("the child printed no further line: %v, %v", p.Out.Err(), p.Cmd.Wait())
	}
	return p.Out.Text()
}

// Rest waits for the child and returns its remaining output and exit error.
func (p *Process) Rest() (lines []string, err error) {
	for p.Out.Scan() {
		lines = append(lines, p.Out.Text())
	}
	return lines, errors.Join(p.Out.Err(), p.Cmd.Wait())
}

// Kill kills the child and waits. It fails the test if the child had exited.
func (p *Process) Kill(t testing.TB) {
	t.Helper()
	if err := p.Cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := p.Cmd.Wait(); KilledBy(err) != syscall.SIGKILL {
		t.Fatalf("the child ended by itself: %v", err)
	}
}

// KillAtRandom reads 1 to most lines, yields fewer than yields times, kills the
// child and returns its output. It fails the test if the child had exited.
func (p *Process) KillAtRandom(t testing.TB, rng *rand.Rand, most, yields int) (lines []string) {
	t.Helper()
	for range 1 + rng.IntN(most) {
		lines = append(lines, p.Line(t))
	}
	for range rng.IntN(yields) {
		runtime.Gosched()
	}
	if err := p.Cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	more, err := p.Rest()
	if KilledBy(err) != syscall.SIGKILL {
		t.Fatalf("the child %q ended by itself: %v", p.Cmd.Args[1:], err)
	}
	return append(lines, more...)
}

// KilledBy is the signal that ended a process, or 0.
func KilledBy(err error) syscall.Signal {
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
			return status.Signal()
		}
	}
	return 0
}
