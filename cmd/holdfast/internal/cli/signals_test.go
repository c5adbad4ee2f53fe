//go:build unix

package cli

import (
	"bufio"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
)

// A second signal ends a draining worker, even one that was started with SIGINT
// ignored, as background jobs are.
func TestSecondSignalExitsImmediately(t *testing.T) {
	for name, try := range map[string]struct {
		trap   string
		signal syscall.Signal
		want   int
	}{
		"SIGINT ignored by the parent": {"trap '' INT; ", syscall.SIGINT, 130},
		"interrupt":                    {"", syscall.SIGINT, 130},
		"terminate":                    {"", syscall.SIGTERM, 143},
		"terminal hangup":              {"", syscall.SIGHUP, 129},
	} {
		t.Run(name, func(t *testing.T) {
			// Under nohup the child would inherit an ignored SIGHUP. Handling it here
			// restores the default for children.
			signals := make(chan os.Signal, 1)
			signal.Notify(signals, syscall.SIGHUP)
			defer signal.Stop(signals)
			s := clitest.NewStore(t)
			s.FIFO(".go")
			s.Must("enqueue", "chat", "1", "--id", "m")
			exe, err := os.Executable()
			if err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command("/bin/sh", "-c", try.trap+`exec "$@"`, "sh", exe, "--dir", s.Dir,
				"work", "chat", "--drain", "1h", "--lease", "24h", "--", "/bin/sh", "-c", `echo started; read go <"$HOLDFAST_DIR.go"`)
			cmd.Env = append(os.Environ(), clitest.AsCommand+"=1")
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			cmd.Stderr = os.Stderr
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			if notice := bufio.NewScanner(out); !notice.Scan() {
				t.Fatal("the command did not start")
			}
			ended := make(chan error, 1)
			go func() { ended <- cmd.Wait() }()
			// Signals can coalesce, so keep sending.
			clitest.Within(t, "the process ends", func() bool {
				cmd.Process.Signal(try.signal)
				select {
				case <-ended:
					return true
				default:
					return false
				}
			})
			if got := cmd.ProcessState.ExitCode(); got != try.want {
				t.Errorf("exit code %d, want %d", got, try.want)
			}
			clitest.Within(t, "the command is killed", func() bool { return s.Run("reap").Code == 0 })
		})
	}
}

// A closed pipe never kills the command: changes are reported, a worker
// continues, and a read-only command exits quietly.
func TestClosedOutputPipe(t *testing.T) {
	s := clitest.NewStore(t)
	broken := func() *os.File {
		t.Helper()
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		r.Close()
		t.Cleanup(func() { w.Close() })
		return w
	}
	run := func(args ...string) clitest.Result {
		t.Helper()
		var errs strings.Builder
		cmd := clitest.Command(s.Dir, args...)
		cmd.Stdout, cmd.Stderr = broken(), &errs
		if err := cmd.Run(); cmd.ProcessState == nil || !cmd.ProcessState.Exited() {
			t.Fatalf("%q: %v %s", args, err, errs.String())
		}
		return clitest.Result{Code: cmd.ProcessState.ExitCode(), Err: errs.String()}
	}
	if got := run("enqueue", "mail", "1", "--id", "m"); got.Code != clierr.ExitIO || !strings.HasPrefix(got.Err, "holdfast: accepted mail m, but") {
		t.Errorf("%+v", got)
	}
	if got := run("ls", "mail"); got.Code != clierr.ExitIO || got.Err != "" {
		t.Errorf("%+v", got)
	}
	got := run("claim", "mail")
	if rows := clitest.Lines(got.Err); got.Code != clierr.ExitIO || len(rows) != 2 {
		t.Errorf("%+v", got)
	} else {
		s.Must("release", rows[1])
	}

	got = run("work", "mail", "--until-complete", "--", "echo", "result")
	if e := s.Entry("mail"); got.Code != clierr.ExitIO || e.State != "ready" || e.Uncounted != e.Attempts {
		t.Errorf("lost output: got %+v and %+v, want exit 4 and a release", got, e)
	}

	log := broken()
	cmd := clitest.Command(s.Dir, "work", "mail", "-v", "--until-complete", "--", "/bin/sh", "-c", "echo said; echo said >&2")
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Run(); err != nil {
		t.Errorf("worker with a closed log pipe: %v", err)
	}
	if st := clitest.Decode[status.Line](t, s.Must("status", "--json")); st.Queues["mail"].Counters.Completed != 1 {
		t.Errorf("%+v", st)
	}
}
