//go:build unix

package deadletter

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/ops"
)

// failAll creates failed messages from triples of queue, ID and cause.
func failAll(s *clitest.Runner, rows ...[3]string) {
	s.T.Helper()
	for _, r := range rows {
		s.Must("fail", s.Claimed(r[0], r[1], "none").Receipt, "--error", r[2])
	}
}

func TestReprocessMatching(t *testing.T) {
	for name, try := range map[string]struct {
		args []string
		want string // sorted IDs
	}{
		"name":         {[]string{"--match", "renamed"}, "m4"},
		"id":           {[]string{"--match", "m4"}, "m4"},
		"id or name":   {[]string{"--match", "m"}, "m1 m2 m3 m4"},
		"last error":   {[]string{"--match", "refused"}, "m1 m3"},
		"case":         {[]string{"--match", "Refused"}, "m1 m3"},
		"no pattern":   {[]string{"--match", "m."}, ""},
		"all":          {[]string{"--all"}, "m1 m2 m3 m4"},
		"queue":        {[]string{"--all", "--queue", "mail"}, "m3"},
		"match, queue": {[]string{"--match", "refused", "--queue", "chat"}, "m1"},
		"failed name":  {[]string{"--failed-name", "renamed"}, "m4"},
		"ids":          {[]string{"chat", "m2", "m1", "m2"}, "m1 m2"},
	} {
		t.Run(name, func(t *testing.T) {
			s := clitest.NewStore(t)
			failAll(s, [3]string{"chat", "m1", "connection refused"}, [3]string{"chat", "m2", "timed out"}, [3]string{"mail", "m3", "refused"})
			s.Must("fail", s.Claimed("chat", "m4", "none").Receipt, "--error", "x", "--as", "renamed")
			got := s.Run(append([]string{"reprocess", "--json"}, try.args...)...)
			var ids []string
			for _, l := range clitest.Lines(got.Out) {
				ids = append(ids, clitest.Decode[map[string]string](t, l)["id"])
			}
			if slices.Sort(ids); strings.Join(ids, " ") != try.want {
				t.Errorf("got %q, want %s", ids, try.want)
			}
			if (got.Code == clierr.ExitNothing) != (try.want == "") || got.Code != clierr.ExitNothing && got.Code != clierr.ExitDone {
				t.Errorf("exit %d, %s", got.Code, got.Err)
			}
			if left := clitest.Lines(s.Must("ls", "--state", "failed", "--json")); len(left) != 4-len(ids) {
				t.Errorf("left: %q", left)
			}
		})
	}
}

// An operand is an ID in the given queue, whatever the failed names are.
func TestOperandsAreQueueAndID(t *testing.T) {
	for _, newer := range []int{0, 101} { // more than ops.Failures reads at first
		s := clitest.NewStore(t)
		fail := func(q, id string, flags ...string) string {
			c := s.Claimed(q, id, "none")
			s.Must(append([]string{"fail", c.Receipt, "--error", "x"}, flags...)...)
			return c.Generation
		}
		fail("q", "plain")
		fail("q", "bb", "--as", "cc")
		fail("q", "cc", "--as", "bb")
		repeated := map[string][]string{
			"inv": {fail("q", "inv")},
			"hid": {fail("q", "hid", "--as", "h1"), fail("q", "hid", "--as", "h2"), fail("q", "hid", "--as", "h3")},
		}
		for range 2 {
			c := s.Claimed("q", "inv", "none")
			s.Must("retry", c.Receipt, "--error", "x", "--max-failures", "1")
			repeated["inv"] = append(repeated["inv"], c.Generation)
		}
		if newer > 0 {
			s.MustFeed(strings.Repeat("1\n", newer), "enqueue", "q", "--ndjson")
			args := []string{"fail", "--error", "x"}
			for _, l := range clitest.Lines(s.Must("claim", "q", "-n", fmt.Sprint(newer), "--json")) {
				args = append(args, clitest.Decode[clitest.ClaimLine](t, l).Receipt)
			}
			s.Must(args...)
		}

		s.Refused(clierr.ExitNothing, "not_failed", "purge", "billing", "plain")
		s.Refused(clierr.ExitNothing, "not_failed", "purge", "q", "h1")
		s.Refused(clierr.ExitUsage, "usage", "purge", "plain")
		for _, id := range []string{"plain", "bb"} {
			if e := clitest.Decode[map[string]any](t, s.Must("show", "q", id, "--json")); e["id"] != id {
				t.Errorf("show %s: %+v", id, e)
			}
			if got := s.Must("purge", "q", id); got != "purged q "+id+"\n" {
				t.Errorf("purge %s: %q", id, got)
			}
		}
		for id, generations := range repeated {
			for n := len(generations); n > 1; n-- {
				shown := s.Must("show", "q", id)
				refused := s.Refused(clierr.ExitUsage, "usage", "purge", "q", id).Err
				for i, g := range generations {
					if strings.Contains(shown, g) != (i < n) || strings.Contains(refused, g) != (i < n) {
						t.Errorf("generation %s, with %d left:\n%s%s", g, n, shown, refused)
					}
				}
				s.Must("purge", "q", id, "--generation", generations[n-1])
			}
			s.Must("purge", "q", id)
		}
	}
}

func TestReprocessContinuesAfterErrors(t *testing.T) {
	s := clitest.NewStore(t)
	failAll(s, [3]string{"chat", "m1", "x"}, [3]string{"chat", "m2", "x"}, [3]string{"chat", "m3", "x"})
	busy := s.Claimed("chat", "m2", "none")
	got := s.Run("reprocess", "--all", "--json")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); got.Code != clierr.ExitRefused || len(clitest.Lines(got.Out)) != 2 || l.Code != "in_flight" || l.Name != "m2" || l.ID != "m2" || l.Queue != "chat" {
		t.Errorf("%+v", got)
	}
	got = s.Run("reprocess", "chat", "nobody", "m2", "m.")
	if got.Code != clierr.ExitUsage || len(clitest.Lines(got.Err)) != 3 { // the usage error determines the exit code
		t.Errorf("%+v", got)
	}
	s.Must("ack", busy.Receipt)
	if got := s.Must("reprocess", "chat", "m2"); got != "reprocessed chat m2\n" {
		t.Errorf("%q", got)
	}
}

// A reprocessed message keeps its position, ahead of a newer one with its ID.
func TestReprocessKeepsPosition(t *testing.T) {
	s := clitest.NewStore(t)
	failAll(s, [3]string{"chat", "m", "x"})
	s.Must("enqueue", "chat", `"other"`, "--id", "n")
	s.Must("enqueue", "chat", `"newer"`, "--id", "m")
	s.Must("reprocess", "chat", "m")
	for _, want := range []string{`"m"`, `"other"`, `"newer"`} {
		c := clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "chat", "--json"))
		if string(c.Payload) != want {
			t.Errorf("got %s, want %s", c.Payload, want)
		}
		s.Must("ack", c.Receipt)
	}
}

func TestFailedNamespaces(t *testing.T) {
	s := clitest.NewStore(t)
	failAll(s, [3]string{"chat", "m", "common"})
	if got := s.Must("set", "--queue", "chat", "failed_namespace=bot/dead"); !strings.HasPrefix(got, "failed_namespace=bot/dead\n") {
		t.Errorf("set: %q", got)
	}
	if got := s.Must("set", "--queue", "chat", "--json"); got != `{"queue":"chat","failed_namespace":"bot/dead","retention_ms":0,"max_pending":0,"concurrency":0,"rate":0,"per_ms":0,"group_concurrency":0,"group_rate":0,"group_per_ms":0}`+"\n" {
		t.Errorf("set: %s", got)
	}
	failAll(s, [3]string{"chat", "m", "apart"}) // the name is free there
	if q := clitest.Decode[status.Line](t, s.Must("status", "--json")).Queues["chat"]; q.Space != "bot/dead" || q.Failed != 2 {
		t.Errorf("status: %+v", q)
	}
	// A name conflict reports the namespace.
	got := s.Refused(clierr.ExitRefused, "failed_exists", "fail", s.Claimed("chat", "m", "none").Receipt, "--error", "x")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); l.Namespace != "bot/dead" || !strings.Contains(l.Run, " --as m-") {
		t.Errorf("%+v", l)
	}
	s.Must("clear", "chat", "--processing")

	causes := func(args ...string) (causes []string) {
		t.Helper()
		for _, l := range clitest.Lines(s.Run(append([]string{"ls", "--state", "failed", "--json"}, args...)...).Out) {
			causes = append(causes, clitest.Decode[display.EntryLine](t, l).Error)
		}
		return causes
	}
	for _, try := range []struct {
		args []string
		want string
	}{
		{nil, "[apart common]"}, {[]string{"chat"}, "[apart common]"}, {[]string{"--namespace", "bot/dead"}, "[apart]"},
		{[]string{"chat", "--namespace", ""}, "[common]"}, {[]string{"other"}, "[]"},
	} {
		if got := fmt.Sprint(causes(try.args...)); got != try.want {
			t.Errorf("ls --state failed %q: got %s, want %s", try.args, got, try.want)
		}
	}
	if got := s.Must("show", "chat", "m"); !strings.Contains(got, "  namespace   bot/dead\n") || !strings.Contains(got, "apart") {
		t.Errorf("show: %q", got)
	}
	if l := clitest.Decode[session.ErrorLine](t, s.Refused(clierr.ExitNothing, "nothing", "purge", "--failed-name", "x", "--namespace", "bot/dead").Err); l.Run != "holdfast ls --state failed --namespace bot/dead --dir "+s.Dir {
		t.Errorf("show: %+v", l)
	}
	s.Must("reprocess", "--all", "--namespace", "bot/dead")
	if got := fmt.Sprint(causes("--namespace", "bot/dead")); got != "[]" {
		t.Errorf("left: %s", got)
	}
	s.Must("fail", s.Claim("chat", "m").Receipt, "--error", "again")
	s.Must("reprocess", "--failed-name", "m", "--namespace", "bot/dead")
	s.Must("fail", s.Claim("chat", "m").Receipt, "--error", "again")
	s.Must("purge", "--failed-name", "m", "--namespace", "bot/dead")
	if got := fmt.Sprint(causes()); got != "[common]" {
		t.Errorf("left: %s", got)
	}
	s.Must("set", "--queue", "chat", "failed_namespace=")
	if got := fmt.Sprint(causes("chat")); got != "[common]" {
		t.Errorf("after resetting the namespace: %s", got)
	}
}

// A damaged message moves to the queue's failed namespace, which the hint
// names.
func TestDamageInANamespace(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "store")}
	s.Must("init")
	s.Must("set", "--queue", "chat", "failed_namespace=dead")
	s.Must("enqueue", "chat", `"whole"`, "--id", "m")
	payloads, err := filepath.Glob(filepath.Join(s.Dir, ".fs-safe-queue-v2", "objects", "*", "payload.json"))
	if err != nil || len(payloads) != 1 {
		t.Fatal(payloads, err)
	}
	for _, command := range [][]string{{"claim", "chat"}, {"load", "chat", "m"}} {
		if err := os.WriteFile(payloads[0], []byte(`"wh0le"`), 0o600); err != nil {
			t.Fatal(err)
		}
		l := clitest.Decode[session.ErrorLine](t, s.Refused(clierr.ExitRefused, "damaged", command...).Err)
		if l.Name != "m" || l.Namespace != "dead" || l.Run != "holdfast show chat m --dir "+s.Dir {
			t.Errorf("%s: %+v", command[0], l)
		}
		// Once the payload is repaired, the message can be reprocessed.
		if err := os.WriteFile(payloads[0], []byte(`"whole"`), 0o600); err != nil {
			t.Fatal(err)
		}
		s.Must("reprocess", "chat", "m")
	}
	s.Must("ack", s.Claim("chat", "m").Receipt)
}

func TestLostRaceIsReportedOnce(t *testing.T) {
	s := clitest.NewStore(t)
	failAll(s, [3]string{"chat", "m1", "x"}, [3]string{"chat", "m2", "x"}, [3]string{"chat", "m3", "x"})
	var out, stderr strings.Builder
	b := &bulk{sess: session.New(nil, &out, &stderr), action: ops.Purge, verb: "purged"}
	err := session.Use(t.Context(), storeurl.Open, s.Dir, nil, func(store session.Store) error {
		targets, err := ops.Select(t.Context(), store, ops.Filter{})
		if err != nil {
			return err
		}
		s.Must("reprocess", "chat", "m1", "m3")
		return b.apply(t.Context(), store, targets)
	})
	if err != nil || out.String() != "purged chat m2\n" || len(clitest.Lines(stderr.String())) != 1 || b.sess.ExitCode != clierr.ExitNothing {
		t.Errorf("purged %q with exit code %d, %v: %s", &out, b.sess.ExitCode, err, &stderr)
	}
}
