//go:build unix

package work

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/workertable"
	holdfast "example.com/holdfast/v2"
)

func TestScenarios(t *testing.T) {
	for _, scenario := range workertable.Load(t, "../../../../..", "shell") {
		t.Run(scenario.Name, func(t *testing.T) {
			testrun.StartsProcess(t)
			if !scenario.Quick {
				testrun.Sample(t, 20) // each starts several processes
			}
			t.Parallel()
			s := clitest.NewStore(t)
			store, err := holdfast.Open(t.Context(), s.Dir, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			if err := scenario.Run(t.Context(), store, &tableWorker{store: s.Dir, dir: t.TempDir()}); err != nil {
				t.Error(err)
			}
		})
	}
}

// A tableWorker runs the jobs of a scenario as scripts under a work process.
type tableWorker struct {
	store   string
	dir     string // holds the files job.sh, effects and stderr
	process *exec.Cmd
}

func (w *tableWorker) Start(options map[string]string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	stderr, err := os.OpenFile(filepath.Join(w.dir, "stderr"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer stderr.Close()
	// With --recover, it survives a crash that happens to interrupt a commit.
	args := []string{"-c", `export WORKER=$$; exec "$HOLDFAST" "$@"`, "sh", "--dir", w.store, "work", workertable.Queue, "--recover"}
	for name, value := range options {
		args = append(args, "--"+name+"="+value)
	}
	w.process = exec.Command("sh", append(args, "--", "sh", "-e", "job.sh")...)
	w.process.Dir = w.dir
	w.process.Env = append(os.Environ(), clitest.AsCommand+"=1", "HOLDFAST="+self, "GORACE=atexit_sleep_ms=0")
	w.process.Stderr = stderr
	return w.process.Start()
}

func (w *tableWorker) Stop() error {
	w.process.Process.Signal(syscall.SIGTERM) // Wait reports a worker that has already ended
	return w.process.Wait()
}

func (w *tableWorker) SetJob(actions []workertable.Action) error {
	var script strings.Builder
	for _, action := range actions {
		fmt.Fprintln(&script, shellFor(action))
	}
	if err := os.WriteFile(filepath.Join(w.dir, "effects"), nil, 0o600); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(w.dir, "job.sh"), []byte(script.String()), 0o600)
}

func (w *tableWorker) Effects() []string { return w.lines("effects") }

// Log leaves out what the jobs have written to stderr.
func (w *tableWorker) Log() string {
	var log strings.Builder
	for _, line := range w.lines("stderr") {
		if strings.Contains(line, " level=") {
			fmt.Fprintln(&log, line)
		}
	}
	return log.String()
}

func (w *tableWorker) lines(name string) []string {
	text, _ := os.ReadFile(filepath.Join(w.dir, name)) // it is missing before the first attempt
	return clitest.Lines(string(text))
}

// shellFor returns the commands that perform an action.
func shellFor(a workertable.Action) string {
	exit := func(status int) string { return fmt.Sprintf("echo %s >&2; exit %d", quote(a[1]), status) }
	const waiting = "echo " + workertable.Waiting + " >>effects; "
	switch a[0] {
	case "succeed":
		return ":"
	case "result":
		return "echo " + quote(a[1])
	case "fail":
		return exit(1)
	case "reject":
		return exit(exDataErr)
	case "snooze":
		return exit(exTempFail)
	case "pause-queue", "pause-group":
		return fmt.Sprintf("echo %s >&2; echo %s 3600 >&2; exit %d", quote(a[1]), a[0], exTempFail)
	case "checkpoint":
		return `"$HOLDFAST" checkpoint "$HOLDFAST_RECEIPT" ` + quote(a[1])
	case "read-checkpoint":
		return `echo "read:$HOLDFAST_CHECKPOINT" >>effects`
	case "follow-up":
		envelope := quote(string(workertable.Envelope(a[1:])))
		return "echo " + envelope + ` | "$HOLDFAST" enqueue "$HOLDFAST_QUEUE" --follow-up --ndjson --envelope`
	case "step":
		return fmt.Sprintf(`got=$(%s); [ "$got" = %s ]`, shellStep(a, 0), quote(a[1]))
	case "failing-step":
		return shellStep(a, 9) + " || [ $? = 9 ]"
	case "await-interrupt":
		return `trap "interrupted=1" TERM; until [ "$interrupted" ]; do sleep 0.1 || :; done`
	case "hang": // its status must not complete the message
		return `trap "exit 0" TERM; ` + waiting + "while :; do sleep 0.1; done"
	case "crash":
		return waiting + `kill -KILL "$WORKER"; exit 1`
	}
	panic("unknown action " + a[0])
}

// shellStep returns a step that performs the rest of the action, prints its name
// and exits with status.
func shellStep(a workertable.Action, status int) string {
	name, inner := quote(a[1]), a[2:]
	script := "echo " + name + " >>effects\n"
	if len(inner) > 0 {
		script += shellFor(inner) + "\n"
	}
	script += fmt.Sprintf("echo %s; exit %d", name, status)
	return fmt.Sprintf(`"$HOLDFAST" step %s -- sh -ec %s`, name, quote(script))
}

func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }
