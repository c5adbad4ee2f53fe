//go:build unix

package supervise

import (
	"bufio"
	"io"
	"os"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }

// A fixture is a running script. The script can block on `read x <$GATE`.
type fixture struct {
	*Process
	t    *testing.T
	out  *bufio.Reader
	gate *os.File
	held *os.File // at EOF once no process has Command.Hold open
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func pipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close(); w.Close() })
	r.SetDeadline(time.Now().Add(2 * time.Minute)) // turns a hang into a failure
	return r, w
}

// start runs script in bash. A zero grace period in c means one without end.
func start(t *testing.T, c Command, script string) *fixture {
	t.Helper()
	for _, tool := range []string{"bash", "setsid", "timeout"} {
		if _, err := LookPath(tool, os.Getenv("PATH")); err != nil && strings.Contains("bash"+script, tool) {
			testrun.Skip(t, err.Error())
		}
	}
	if runtime.GOOS != "linux" && strings.Contains(script, "setsid") {
		t.Skip("only Linux can follow a process into a new session")
	}
	gate := t.TempDir() + "/gate"
	must(0, syscall.Mkfifo(gate, 0o600))
	f := &fixture{t: t, gate: must(os.OpenFile(gate, os.O_RDWR, 0))}
	c.Path, c.Args = must(LookPath("bash", os.Getenv("PATH"))), []string{"bash", "-c", script}
	c.Env = append(c.Env, "GATE="+gate)
	c.OnLinger = f.open
	if c.Grace == 0 {
		c.Grace = 100 * time.Hour
	}
	var out *os.File
	out, c.Stdout = pipe(t)
	f.held, c.Hold = pipe(t)
	c.Stderr = must(os.Open(os.DevNull)) // every write fails
	f.out, f.Process = bufio.NewReader(out), must(Start(c))
	c.Stdout.Close()
	c.Stderr.Close()
	c.Hold.Close()
	t.Cleanup(func() { f.Kill(); f.gate.Close() })
	return f
}

func (f *fixture) open() { f.gate.WriteString("\n") }

func (f *fixture) expect(want string) {
	f.t.Helper()
	if got, err := f.out.ReadString('\n'); strings.TrimSpace(got) != want {
		f.t.Fatalf("got output %q, %v; want %q", got, err, want)
	}
}

// wait also checks that no process outlives Wait.
func (f *fixture) wait() Result {
	f.t.Helper()
	r := must(f.Wait())
	fd := int(f.held.Fd())
	must(0, syscall.SetNonblock(fd, true))
	if _, err := syscall.Read(fd, make([]byte, 1)); err != nil {
		f.t.Errorf("a process outlived Wait: %v", err)
	}
	return r
}

func TestStopReachesEveryProcess(t *testing.T) {
	bystander := start(t, Command{}, `echo up; read x <$GATE`)
	bystander.expect("up")
	for name, script := range map[string]string{
		"command":     `eval "$CHILD"`,
		"wrapper":     `sh -c "$CHILD"; :`,
		"timeout":     `timeout 1000 sh -c "$CHILD"; :`,
		"job control": `set -m; sh -c "$CHILD" & wait`,
		"new session": `setsid sh -c "$CHILD" & wait`,
		"daemon":      `(setsid nohup env -i PATH="$PATH" GATE="$GATE" sh -c "$CHILD" <&- 2>/dev/null 100>&- &)`,
		"stopped":     `set -m; sh -c "$CHILD" >$GATE.up & until [ -s $GATE.up ]; do :; done; kill -STOP $!; echo up; wait -f; exec sleep 1000`,
	} {
		t.Run(name, func(t *testing.T) {
			const child = `CHILD=trap 'trap "" TERM; echo term >&7; read x <$GATE; echo clean >&7; exit 0' TERM; echo up; while :; do sleep 0.01; done`
			f := start(t, Command{Env: []string{child}}, "exec 7>&1; "+script)
			f.expect("up")
			f.Stop()
			f.expect("term")
			f.open()
			f.expect("clean")
			if r := f.wait(); !r.Interrupted || r.TimedOut {
				t.Errorf("got %+v, want an interruption", r)
			}
		})
	}
	bystander.open()
	if r := bystander.wait(); r != (Result{}) {
		t.Errorf("another tree was affected: %+v", r)
	}
}

func TestKillAfterGraceWhileForking(t *testing.T) {
	f := start(t, Command{Limits: Limits{Grace: time.Millisecond}},
		`trap '' TERM; echo up; for i in {1..200}; do setsid sleep 1000 & done; wait`)
	f.expect("up")
	f.Stop()
	if r := f.wait(); !r.Interrupted || r.Status.Signal() != syscall.SIGKILL {
		t.Errorf("got %+v, want SIGKILL", r)
	}
}

func TestResult(t *testing.T) {
	short := Limits{Grace: time.Millisecond}
	for _, c := range []struct {
		name   string
		limits Limits
		script string
		exit   int
		tail   string
	}{
		{"success waits for background", short, `(read x <$GATE; printf done >&2) &`, 0, "done"},
		{"failure stops background", short, `setsid sleep 1000 & exit 3`, 3, ""},
		{"tee", Limits{}, `exec 2> >(tee /dev/null >&2); printf why >&2; exit 1`, 1, "why"},
		{"kill 0", Limits{}, `trap '' TERM; kill 0`, 0, ""},
		{"devices", Limits{}, `cat /dev/stdin >/dev/stderr; printf 2 >/dev/stderr`, 0, "12"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := start(t, Command{Limits: c.limits, Stdin: []byte("1")}, c.script).wait()
			if r.Interrupted || r.Status.ExitStatus() != c.exit || r.StderrTail != c.tail {
				t.Errorf("got %+v, want exit %d and stderr %q", r, c.exit, c.tail)
			}
		})
	}
}

func TestOutputWaitsForItsReader(t *testing.T) {
	// More than one pipe holds, and less than two.
	const script = `head -c 100000 /dev/zero; echo >$GATE`
	f := start(t, Command{Limits: Limits{Grace: 1}}, script)
	must(f.gate.Read(make([]byte, 1)))
	if n := len(must(io.ReadAll(f.out))); n != 100000 || f.wait() != (Result{}) {
		t.Errorf("got %d bytes, want 100000 and success", n)
	}

	f = start(t, Command{}, script)
	must(f.gate.Read(make([]byte, 1)))
	f.Kill()
	if r := f.wait(); !r.Interrupted {
		t.Errorf("abandoned output: got %+v, want an interruption", r)
	}
}

func TestSupervisorSignalled(t *testing.T) {
	for _, sig := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
		f := start(t, Command{}, `trap 'exit 0' TERM; set -m; sh -c 'echo up; exec sleep 1000' & wait`)
		f.expect("up")
		must(0, syscall.Kill(f.pid, sig))
		if r := f.wait(); !r.Interrupted {
			t.Errorf("%v: got %+v, want an interruption", sig, r)
		}
	}
}

func TestOrphanIsStopped(t *testing.T) {
	for sig, limits := range map[syscall.Signal]Limits{
		syscall.SIGTERM: {OrphanKill: time.Hour},
		syscall.SIGKILL: {OrphanStop: time.Hour},
	} {
		script := `echo up; exec sleep 1000`
		if sig == syscall.SIGKILL {
			script = `trap '' TERM; ` + script
		}
		f := start(t, Command{Limits: limits}, script)
		f.expect("up")
		f.control.Close() // as the caller's death does
		if r := f.wait(); r.Status.Signal() != sig {
			t.Errorf("got %+v, want %v", r, sig)
		}
	}
}

func TestInputSurvivesTheSupervisor(t *testing.T) {
	for name, dirs := range map[string][]string{"file": {"/missing", t.TempDir()}, "memory": {"/missing"}} {
		t.Run(name, func(t *testing.T) {
			if name == "memory" && runtime.GOOS != "linux" {
				testrun.Skip(t, "needs memfd_create")
			}
			f := start(t, Command{Stdin: make([]byte, 3e6), TempDirs: dirs}, `kill -9 $PPID; wc -c >$GATE`)
			f.out.Reset(f.gate)
			f.expect("3000000")
			f.wait()
			if left, _ := os.ReadDir(dirs[len(dirs)-1]); len(left) > 0 {
				t.Errorf("files left behind: %v", left)
			}
		})
	}
}

func TestLostStdoutStopsTheTree(t *testing.T) {
	r, w := pipe(t)
	r.Close()
	end := must(must(Start(Command{
		Path: must(LookPath("sh", os.Getenv("PATH"))), Args: []string{"sh", "-c", "while echo y; do :; done"},
		Stdout: w, Stderr: w, Limits: Limits{NeedStdout: true, Timeout: 2 * time.Minute},
	})).Wait())
	if !end.Interrupted || end.TimedOut || end.StdoutError == "" {
		t.Errorf("got %+v, want an interruption and a write error", end)
	}
}

func TestScriptWithoutInterpreterLine(t *testing.T) {
	for text, runs := range map[string]bool{"exit $1\n": true, "": false, "\x7fELF\x00\n": false} {
		path := t.TempDir() + "/job"
		must(0, os.WriteFile(path, []byte(text), 0o700))
		_, w := pipe(t)
		end, err := must(Start(Command{Path: path, Args: []string{"job", "7"}, Stdout: w, Stderr: w})).Wait()
		if (err == nil) != runs || runs && end.Status.ExitStatus() != 7 {
			t.Errorf("%q: got %+v, %v; want it to run: %v", text, end, err, runs)
		}
	}
}
