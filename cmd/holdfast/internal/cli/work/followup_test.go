//go:build unix

package work

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/everyfield"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
	"example.com/holdfast/worker/workertest"
)

// inJob calls f with a runner whose commands belong to a job. It returns what the
// job has attached, and the refusal that would prevent its ack.
func inJob(t *testing.T, f func(*clitest.Runner)) (attached []queue.Change, refusal error) {
	t.Helper()
	store := t.TempDir()
	report := workertest.Try(t.Context(), func(ctx context.Context, job *worker.Job[json.RawMessage]) error {
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		added := &followUps{job: job, store: store}
		server, err := serveSteps(ctx, []string{t.TempDir()}, added)
		if err != nil {
			return err
		}
		defer server.close()
		f(&clitest.Runner{T: t, Env: map[string]string{stepsVariable: server.variable(), "HOLDFAST_STORE": store}})
		refusal = added.refusal()
		return nil
	}, json.RawMessage("1"), workertest.TryOptions{})
	if report.Err != nil {
		t.Fatal(report.Err)
	}
	return report.Changes, refusal
}

func TestFollowUpsTakeTheInputOfEnqueue(t *testing.T) {
	got, refusal := inJob(t, func(s *clitest.Runner) {
		out := s.Must("enqueue", "a", `{ "s": "<" }`, "--follow-up", "--unique", "caf\xe9", "--if-exists", "replace", "--delay", "1h")
		out += s.MustFeed("2\n\n3\n", "enqueue", "b", "--follow-up", "--ndjson", "--group", "g")
		out += s.MustFeed(`{"id":"x","payload":4}`, "enqueue", "c", "--follow-up", "--ndjson", "--envelope")
		out += s.MustFeed("", "enqueue", "c", "--follow-up", "--ndjson")
		out += s.Must("enqueue", "d", `{"payload":5,"children":[{"payload":6,"optional":true}]}`, "--follow-up", "--flow")
		if out != "" {
			t.Errorf("printed %q, which would become part of a result", out)
		}
	})
	want := []queue.Change{
		queue.EnqueueChange{Queue: "a", Message: queue.Message{Payload: []byte(`{ "s": "<" }`), Unique: "caf\xe9", IfExists: queue.Replace, Delay: time.Hour}},
		queue.EnqueueChange{Queue: "b", Message: queue.Message{Payload: []byte("2"), Group: "g"}},
		queue.EnqueueChange{Queue: "b", Message: queue.Message{Payload: []byte("3"), Group: "g"}},
		queue.EnqueueChange{Queue: "c", Message: queue.Message{Payload: []byte("4"), ID: "x"}},
		queue.Flow{Queue: "d", Message: queue.Message{Payload: []byte("5")}, Children: []queue.Flow{
			{Message: queue.Message{Payload: []byte("6")}, Optional: true},
		}},
	}
	if refusal != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v, %v\nwant %+v", got, refusal, want)
	}
}

func TestEveryFieldReachesTheWorker(t *testing.T) {
	for variant, m := range everyfield.Messages(t, time.Unix(2e9, 0).UTC()) {
		text, err := json.Marshal(formOf(queue.Flow{Message: m}))
		if err != nil {
			t.Fatal(err)
		}
		if got := clitest.Decode[flowForm](t, string(text)).value().Message; !reflect.DeepEqual(got, m) {
			t.Errorf("%s: got %+v, want %+v", variant, got, m)
		}
	}
}

func TestRefusedFollowUpAttachesNothingAndPreventsTheAck(t *testing.T) {
	for _, c := range []struct {
		name, stdin string
		args        []string
		code        string
		line        int
	}{
		{"not JSON", "text", nil, "invalid_payload", 0},
		{"invalid option", "1", []string{"--priority", "-1"}, "invalid", 0},
		{"unknown flag", "1", []string{"--dealy", "1h"}, "usage", 0},
		{"wait", "1", []string{"--wait"}, "usage", 0},
		{"another store", "1", []string{"--dir", filepath.Join(t.TempDir(), "other")}, "usage", 0},
		{"invalid line", "1\n{\n3\n", []string{"--ndjson"}, "invalid_payload", 2},
		{"invalid flow", `{"payload":1,"children":[{"payload":2,"if_exists":"keep"}]}`, []string{"--flow"}, "invalid", 0},
		{"too many with the earlier one", strings.Repeat("1\n", rules.MaxFollowUps), []string{"--ndjson"}, "too_large", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got clitest.Result
			attached, refusal := inJob(t, func(s *clitest.Runner) {
				s.Feed("0", "enqueue", "q", "--follow-up")
				got = s.Feed(c.stdin, append(append([]string{"enqueue", "q", "--json"}, c.args...), "--follow-up")...)
			})
			if l := clitest.Decode[session.ErrorLine](t, got.Err); got.Code != clierr.ExitUsage || l.Code != c.code || l.Line != c.line {
				t.Errorf("got %+v, want %s at line %d", got, c.code, c.line)
			}
			if len(attached) != 1 || refusal == nil {
				t.Errorf("%d follow-ups are attached, and the refusal is %v; want 1 and an error", len(attached), refusal)
			}
		})
	}
}

func TestFollowUpOutsideAJobIsRefused(t *testing.T) {
	var ended *clitest.Runner
	inJob(t, func(s *clitest.Runner) { ended = s })
	ended.Refused(clierr.ExitIO, "io", "enqueue", "q", "1", "--follow-up")

	got := (&clitest.Runner{T: t}).Run("enqueue", "q", "1", "--follow-up")
	if got.Code != clierr.ExitUsage || !strings.Contains(got.Err, "leave out --follow-up") {
		t.Errorf("got %+v, want a usage error with a remedy", got)
	}
}

// With a plain enqueue, these jobs would fill the queue and then wait for it.
func TestTreeOfFollowUpsCompletesUnderACap(t *testing.T) {
	testrun.NeedFull(t, "it starts 63 jobs")
	s := clitest.NewStore(t)
	s.Must("set", "--queue", "tree", "max_pending=10")
	s.Must("enqueue", "tree", "1")
	const script = `n=$(cat); echo "$n"; [ "$n" -ge 32 ] ||
		printf '%s\n' $((2*n)) $((2*n+1)) | "$0" enqueue tree --ndjson --follow-up`
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var want strings.Builder
	for n := range 63 {
		fmt.Fprintln(&want, n+1)
	}
	got, err := clitest.Command(s.Dir, "work", "tree", "--until-idle", "--", "sh", "-c", script, self).Output()
	if err != nil || string(got) != want.String() {
		t.Errorf("the jobs printed %q (%v), want 1 to 63", got, err)
	}
}
