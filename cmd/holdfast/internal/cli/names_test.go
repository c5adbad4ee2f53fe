//go:build unix

package cli

import (
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
)

func TestRefusedNamesNameTheRule(t *testing.T) {
	s := clitest.NewStore(t)
	for _, try := range []struct{ queue, id, rule string }{
		{"chat", "CON", "Windows"},
		{"chat", "nul.txt", "Windows"},
		{"chat", "lpt1.json", "Windows"},
		{"chat", "x.", "end with a dot"},
		{"chat", ".x", "begin with a dot"},
		{"chat", "..", "begin with a dot"},
		{"chat", "a/b", "ASCII"},
		{"chat", "é", "ASCII"},
		{"chat", "e\u0301", "ASCII"},
		{"chat", strings.Repeat("x", 129), "128"},
		{"status", "m", `"status"`},
		{"a/ack", "m", `"ack"`},
		{"a//b", "m", "slash"},
		{"", "m", "empty"},
		{"a/../b", "m", "begin with a dot"},
	} {
		got := s.Refused(clierr.ExitUsage, "invalid", "enqueue", try.queue, "1", "--id", try.id)
		if !strings.Contains(got.Err, try.rule) {
			// In JSON the quotes of the rule are escaped.
			if !strings.Contains(clitest.Decode[session.ErrorLine](t, got.Err).Error, try.rule) {
				t.Errorf("%q %q: %s does not name the rule %q", try.queue, try.id, got.Err, try.rule)
			}
		}
	}
	for _, id := range []string{"A", "a", "state", "format", "_", "-", "0"} {
		s.Must("enqueue", "chat", `"`+id+`"`, "--id="+id)
	}
	for _, id := range []string{"A", "a", "state", "format", "_", "0"} {
		if got := s.Must("show", "chat", id, "--payload"); got != `"`+id+`"` {
			t.Errorf("%s: got %s", id, got)
		}
	}
}

// A bad name of a key, a cursor, a namespace or a queue never reaches the store.
func TestInvalidNamesAreRefused(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: "/nonexistent"}
	long := strings.Repeat("x", 1025)
	for _, try := range []struct {
		code string
		args []string
	}{
		{"invalid", []string{"enqueue", "chat", "1", "--key", "a\nb"}},
		{"invalid", []string{"enqueue", "chat", "1", "--key", long}},
		{"invalid", []string{"enqueue", "chat", "1", "--at", "1969-12-31T23:59:59Z"}},
		{"too_large", []string{"cursor", "chat", "--set", long}},
		{"invalid", []string{"cursor", "chat", "--set", "\xff"}},
		{"invalid", []string{"cursor", "status"}},
		{"invalid", []string{"reap", "a", "status"}},
		{"invalid", []string{"wait", "a", "status"}},
		{"invalid", []string{"ls", "status", "--overdue"}},
		{"invalid", []string{"outcome", "a", "x.", "--wait"}},
		{"invalid", []string{"set", "--queue", "status"}},
		{"invalid", []string{"set", "--queue", "a", "failed_namespace=a/"}},
		{"invalid", []string{"reprocess", "--all", "--queue", "status"}},
		{"invalid", []string{"reprocess", "m", "--namespace", ".x"}},
	} {
		s.Refused(clierr.ExitUsage, try.code, try.args...)
	}
}

func TestDirectoryPrecedence(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	byEnv := &clitest.Runner{T: t, Env: map[string]string{"HOLDFAST_DIR": s.Dir}}
	if got := clitest.Decode[status.Line](t, byEnv.Must("status", "--json")); got.Queues["chat"].Pending != 1 {
		t.Errorf("HOLDFAST_DIR: %+v", got)
	}
	t.Chdir(s.Dir)
	here := &clitest.Runner{T: t}
	if got := clitest.Decode[status.Line](t, here.Must("status", "--json")); got.Queues["chat"].Pending != 1 {
		t.Errorf("current directory: %+v", got)
	}
}

func TestInitUnderTermuxChoosesRecover(t *testing.T) {
	for name, env := range map[string]map[string]string{
		"version": {"TERMUX_VERSION": "0.118"},
		"prefix":  {"PREFIX": "/data/data/com.termux/files/usr"},
	} {
		t.Run(name, func(t *testing.T) {
			s := &clitest.Runner{T: t, Dir: t.TempDir() + "/store", Env: env}
			if got := s.Must("init"); !strings.Contains(got, "on_dead_owner=recover") {
				t.Errorf("the output does not mention the setting: %q", got)
			}
			if got := s.Must("set"); got != "on_dead_owner=recover\n" {
				t.Errorf("settings: %q", got)
			}
		})
	}
	s := &clitest.Runner{T: t, Dir: t.TempDir() + "/store"}
	s.Must("init")
	if got := s.Must("set", "--json"); got != `{"on_dead_owner":"stop"}`+"\n" {
		t.Errorf("elsewhere: %q", got)
	}
	s.Must("set", "on_dead_owner=recover")
	if got := s.Must("set"); got != "on_dead_owner=recover\n" {
		t.Errorf("after set: %q", got)
	}
	other := &clitest.Runner{T: t, Dir: t.TempDir() + "/store"}
	other.Must("init", "--on-dead-owner", "recover")
	if got := other.Must("set"); got != "on_dead_owner=recover\n" {
		t.Errorf("by flag: %q", got)
	}
	other.Refused(clierr.ExitUsage, "usage", "init", "--on-dead-owner", "guess")
}
