//go:build linux && (amd64 || arm64) && !holdfast_lite

package work

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
)

const (
	repository = "../../../../.."
	oldCommit  = "8ad2c43145a3f5d173cc308a9b745ca3bd8a3cb4" // release 0.1.0

	// oldProgramsEnv may name a directory with the programs holdfast and sleeper,
	// as buildOldPrograms makes them.
	oldProgramsEnv = "HOLDFAST_OLD_PROGRAMS"
)

// buildOldPrograms builds the command of 0.1.0 and testdata/sleeper from Git's
// history, and sets oldProgramsEnv, unless that is set.
func buildOldPrograms(t *testing.T) {
	if os.Getenv(oldProgramsEnv) != "" {
		return
	}
	git := func(args ...string) *exec.Cmd {
		return exec.Command("git", append([]string{"-C", repository}, args...)...)
	}
	if err := git("cat-file", "-e", oldCommit+"^{tree}").Run(); err != nil {
		testrun.Skip(t, "needs git and a full clone with commit "+oldCommit+", or "+oldProgramsEnv)
	}
	run := func(cmd *exec.Cmd) {
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", cmd.Args, err, out)
		}
	}
	source, programs := t.TempDir(), t.TempDir()
	archive := filepath.Join(source, "source.tar")
	run(git("archive", "-o", archive, oldCommit))
	run(exec.Command("tar", "-xf", archive, "-C", source))

	sleeper, err := os.ReadFile("testdata/sleeper/main.go")
	check(t, err)
	sleeper = bytes.ReplaceAll(sleeper, modulePath(t, repository), modulePath(t, source)) // it may have been renamed
	dir := filepath.Join(source, "cmd/holdfast/sleeper")
	check(t, os.Mkdir(dir, 0o700))
	check(t, os.WriteFile(filepath.Join(dir, "main.go"), sleeper, 0o600))
	run(exec.Command("go", "build", "-C", source, "-buildvcs=false", "-ldflags=-s", "-o", programs, "./cmd/holdfast", "./cmd/holdfast/sleeper"))
	t.Setenv(oldProgramsEnv, programs)
}

func modulePath(t *testing.T, dir string) []byte {
	text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	check(t, err)
	return regexp.MustCompile(`(?m)^module (\S+)`).FindSubmatch(text)[1]
}

func oldProgram(name string) string { return filepath.Join(os.Getenv(oldProgramsEnv), name) }

// A site is a store, and the log of what its jobs have done.
type site struct {
	t      *testing.T
	engine string
	dir    string // holds the log, and a file or SQLite store
	url    string

	redis     *redistest.Server
	redisKeys string // the prefix

	receipts map[string]string // issued by 0.1.0, by message ID
}

// newSite returns a site whose store does not exist yet. Only Redis needs a server.
func newSite(t *testing.T, engine string, server *redistest.Server) *site {
	s := &site{t: t, engine: engine, dir: t.TempDir(), redis: server, receipts: map[string]string{}}
	switch engine {
	case "file":
		s.url = filepath.Join(s.dir, "store")
	case "sqlite":
		s.url = "sqlite:" + filepath.Join(s.dir, "store.db")
	case "redis":
		name := rand.Text()
		s.url = server.URL(name) + "&accept_data_loss=true&timeout=2m"
		s.redisKeys = "holdfast:{" + name + "}:"
	}
	return s
}

// copy returns a copy of a site that no process is using.
func (s *site) copy(t *testing.T) *site {
	to := newSite(t, s.engine, s.redis)
	to.receipts = s.receipts
	check(t, exec.Command("cp", "-pR", s.dir+"/.", to.dir).Run())
	if s.redis != nil {
		for _, key := range s.redis.Must(t, "KEYS", s.redisKeys+"*").([]any) {
			from := key.(string)
			s.redis.Must(t, "COPY", from, to.redisKeys+strings.TrimPrefix(from, s.redisKeys))
		}
	}
	return to
}

func (s *site) log() string { return filepath.Join(s.dir, "log") }

func (s *site) oldCommand(args ...string) *exec.Cmd {
	return exec.CommandContext(s.t.Context(), oldProgram("holdfast"), append([]string{"--store", s.url, "--json"}, args...)...)
}

// old runs the command of 0.1.0 and returns its output. The arguments are
// separated by spaces.
func (s *site) old(args string) []byte {
	s.t.Helper()
	var stderr bytes.Buffer
	cmd := s.oldCommand(strings.Fields(args)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		s.t.Fatalf("0.1.0: %s: %v\n%s%s", args, err, out, &stderr)
	}
	return out
}

// oldLoad claims a message of the queue "jobs" with 0.1.0, and returns its receipt.
func (s *site) oldLoad(id string) string {
	s.t.Helper()
	var claim struct{ Receipt string }
	check(s.t, json.Unmarshal(s.old("load jobs --lease 24h "+id), &claim))
	s.receipts[id] = claim.Receipt
	return claim.Receipt
}

// upgradeJob logs the ID of its message. If that starts with "steps", it first
// runs two steps, which log their names. Under 0.1.0 it stops between them until
// descriptor 3's pipe is closed. It then exits with the status in its payload, or
// goes on if that is null. Its arguments are the holdfast command, the log, and
// "old" or "new".
const upgradeJob = `set -e
export ` + clitest.AsCommand + `=1
holdfast=$1 log=$2 release=$3
step() {
	"$holdfast" step "$1" -- sh -c 'echo "$1" >>"$2"; echo "$3"' sh "$HOLDFAST_ID $1" "$log" "$release"
}
case $HOLDFAST_ID in steps*)
	first=$(step first)
	if [ "$release" = old ]; then
		echo waiting
		read -r line <&3 || :
		status=$(cat)
		if [ "$status" != null ]; then exit "$status"; fi
	fi
	step second >/dev/null
	echo "$HOLDFAST_ID first ran on $first" >>"$log"
esac
echo "$HOLDFAST_ID" >>"$log"`

// An oldWorker is a worker of 0.1.0 whose job waits between its two steps.
type oldWorker struct {
	*exec.Cmd
	stderr *bytes.Buffer
	resume func() error // lets the job go on
}

func (s *site) startOldWorker(queue string, flags ...string) oldWorker {
	t := s.t
	t.Helper()
	args := append([]string{"work", queue, "--lease", "24h"}, flags...)
	cmd := s.oldCommand(append(args, "--", "sh", "-c", upgradeJob, "sh", oldProgram("holdfast"), s.log(), "old")...)
	r, w, err := os.Pipe()
	check(t, err)
	defer r.Close()
	t.Cleanup(func() { w.Close() })
	worker := oldWorker{cmd, new(bytes.Buffer), w.Close}
	cmd.ExtraFiles = []*os.File{r}
	cmd.Stderr = worker.stderr
	cmd.Env = append(os.Environ(), "TMPDIR="+t.TempDir()) // a killed worker leaves files
	stdout, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	if line, _ := bufio.NewReader(stdout).ReadString('\n'); line != "waiting\n" {
		t.Fatalf("the worker of 0.1.0 printed %q: %v\n%s", line, cmd.Wait(), worker.stderr)
	}
	return worker
}

// leaveWorkInProgress creates the store with 0.1.0, and leaves work in every state.
func (s *site) leaveWorkInProgress() {
	t := s.t
	s.old("init")
	s.old("set --queue jobs retention=24h")

	// A job is asleep.
	s.old("enqueue sleep 1 --id sleeper")
	out, err := exec.Command(oldProgram("sleeper"), s.url).Output()
	check(t, err)
	check(t, os.WriteFile(s.log(), out, 0o600))

	// A worker has died between two steps.
	s.old("enqueue jobs 0 --id steps")
	worker := s.startOldWorker("jobs")
	check(t, worker.Process.Kill())
	check(t, worker.resume())
	_ = worker.Wait() // it was killed
	var claim struct{ Receipt string }
	check(t, json.Unmarshal(s.old("ls jobs --state processing"), &claim))
	s.receipts["steps"] = claim.Receipt

	for _, message := range []string{
		"leased --key k", "behind --key k", "reaped", "reclaimed", "retried", "failed", "live --unique live", "done --unique done",
		"century --unique century --unique-for 36500d", "paused --group paused", "resting --group resting",
	} {
		s.old("enqueue jobs 1 --id " + message)
	}
	s.oldLoad("leased")
	s.old("reap --receipt " + s.oldLoad("reaped"))
	first := s.oldLoad("reclaimed")
	s.old("reap --receipt " + first)
	s.old("release " + s.oldLoad("reclaimed"))
	s.receipts["reclaimed"] = first
	s.old("retry --delay 24h --error timeout " + s.oldLoad("retried"))
	s.old("fail --error rejected " + s.oldLoad("failed"))
	s.old("fail --error rejected " + s.oldLoad("century"))
	s.old("ack " + s.oldLoad("done"))
	s.old("pause jobs --group paused")
	s.old("pause jobs --group resting --for 48h")

	s.old(`enqueue jobs --id parent --flow {"payload":1,"children":[{"id":"early-child","payload":1},{"id":"late-child","payload":1}]}`)
	s.old("ack " + s.oldLoad("early-child"))

	s.old("periodic set jobs yearly 1 --id tick --every 8760h")
	s.old("periodic run jobs yearly")
	s.old("verify")
}
