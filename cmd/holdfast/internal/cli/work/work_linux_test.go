package work

import (
	"os"
	"os/exec"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/crashtest/testrun"
)

// Each case starts the worker ("$@") from a shell script and runs one message.
func TestWorkEnvironments(t *testing.T) {
	const (
		// The retry checks that the first attempt's daemon is gone.
		daemon = `if [ $HOLDFAST_ATTEMPT = 1 ]; then
			setsid sh -c 'echo $$ >pid; exec sleep 1000' & until [ -s pid ]; do sleep 0.01; done; exit 1
		fi; ! kill -0 $(cat pid)`
		// Killing the supervisor leaves the command to PID 1. kill -0 sees zombies.
		zombie = `if [ $HOLDFAST_ATTEMPT = 1 ]; then echo $$ >pid; kill -9 $PPID; exec sleep 1000; fi
		timeout 100 sh -c 'while kill -0 $(cat pid); do sleep 0.01; done'`
	)
	for _, c := range []struct {
		name          string
		namespaces    bool
		start, script string
	}{
		{"PID 1", true, `unshare -Urpf --mount-proc "$@"`, zombie},
		{"foreign proc", true, `unshare -Urpf "$@"`, daemon},
		{"no proc", true, `unshare -Urm sh -c 'mount -t tmpfs none /proc && exec "$@"' sh "$@"`, daemon},
		{"binary removed", false, `cp "$1" copy; shift; ./copy "$@"`, `! rm copy`},
		{"ignored signals", false, `trap '' HUP INT TERM PIPE; "$@"`, `for s in HUP INT TERM PIPE; do sh -c "kill -$s \$\$" && exit 1; done; :`},
		{"inherited descriptor", false, `"$@" 3>&- 4>out 5>&- 6>&-`, `echo >&4 && [ -s out ] && ! (true >&3 || true >&5 || true >&6)`},
		{"inherited variable", false, `HOLDFAST_ID=outer "$@"`, `! grep -qa ID=outer /proc/$$/environ`},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.script == daemon {
				testrun.NeedFull(t, "probes four million process IDs")
			}
			if c.namespaces && exec.Command("unshare", "-Urpf", "--mount-proc", "true").Run() != nil {
				testrun.Skip(t, "unshare cannot create user and PID namespaces")
			}
			s := clitest.NewStore(t)
			s.Must("enqueue", "chat", "1")
			exe, err := os.Executable()
			if err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command("sh", "-c", c.start, "sh", exe, "--dir", s.Dir, "work", "chat", "--until-complete",
				"--grace=1ms", "--base-delay=1ms", "--max-failures=2", "--", "sh", "-c", c.script)
			cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), clitest.AsCommand+"=1")
			if out, err := cmd.CombinedOutput(); err != nil || chat(s).Counters.Completed != 1 {
				t.Errorf("not completed: %v\n%s", err, out)
			}
		})
	}
}
