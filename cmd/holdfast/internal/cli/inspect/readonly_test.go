//go:build unix

package inspect_test

import (
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/internal/filestore"
	holdfast "example.com/holdfast/v2"
)

// readCommands lists read-only commands that succeed after fill.
var readCommands = [][]string{
	{"status"}, {"status", "chat", "--json"}, {"ls", "chat"}, {"ls", "chat", "--json"},
	{"show", "chat", "m"}, {"show", "chat", "m", "--payload"}, {"peek", "chat", "-n", "5"},
	{"ls", "--state", "failed"}, {"show", "chat", "bad"}, {"show", "chat", "bad", "--payload"},
	{"verify"}, {"verify", "--json"}, {"collect", "--dry-run"}, {"status", "--orphans"}, {"set"}, {"set", "--queue", "chat"}, {"cursor", "chat"},
	{"ls", "--overdue"}, {"ls", "--state", "failed", "chat"}, {"wait", "done"}, {"outcome", "done", "m", "--wait"},
	{"outcome", "done", "m"}, {"children", "chat", "m"}, {"periodic", "ls"}, {"health"},
}

func fill(s *clitest.Runner) {
	s.Must("set", "--queue", "done", "retention=24h")
	s.Must("ack", s.Claimed("done", "m", "none").Receipt)
	s.Must("enqueue", "chat", "1", "--id", "bad")
	s.Must("fail", clitest.Decode[clitest.ClaimLine](s.T, s.Must("claim", "chat", "--json")).Receipt, "--error", "x")
	s.Must("enqueue", "chat", "2", "--id", "held")
	s.Must("claim", "chat", "--lease", "none")
	s.Must("enqueue", "chat", "3", "--id", "m")
	s.Must("cursor", "chat", "--set", "7")
}

func TestReadsChangeNoByte(t *testing.T) {
	s := clitest.NewStore(t)
	fill(s)
	before := clitest.TreeOf(t, s.Dir)
	for _, args := range readCommands {
		s.Must(args...)
		if after := clitest.TreeOf(t, s.Dir); !maps.Equal(before, after) {
			t.Fatalf("%q changed the store", args)
		}
	}
}

func TestReadsNeedNoWritePermission(t *testing.T) {
	const nobody = 65534
	base, err := os.MkdirTemp("", "holdfast-look-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(base) })
	s := &clitest.Runner{T: t, Dir: filepath.Join(base, "store")}
	s.Must("init")
	fill(s)
	command := filepath.Join(base, "holdfast")
	copyFile(t, os.Args[0], command)
	attr := &syscall.SysProcAttr{}
	if os.Geteuid() == 0 { // root ignores permissions, so use another user
		attr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	chmod := func(mode fs.FileMode) {
		err := filepath.WalkDir(s.Dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && attr.Credential != nil {
				err = os.Chown(path, nobody, nobody)
			}
			if err == nil && d.IsDir() {
				return os.Chmod(path, mode|0o500)
			}
			if err == nil {
				err = os.Chmod(path, mode|0o400)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	os.Chmod(base, 0o755)
	chmod(0)
	defer chmod(0o200)
	for _, args := range [][]string{{"status", "--json"}, {"health"}, {"ls", "chat"}, {"show", "chat", "m", "--payload"}, {"show", "chat", "bad"}, {"verify"}, {"cursor", "chat"}, {"wait", "other"}} {
		cmd := exec.Command(command, append([]string{"--dir", s.Dir}, args...)...)
		cmd.Env = append(os.Environ(), clitest.AsCommand+"=1")
		cmd.SysProcAttr = attr
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%q: %v: %s", args, err, out)
		}
	}
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	in, err := os.Open(from)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.Copy(out, in)
	if closeErr := out.Close(); err != nil || closeErr != nil {
		t.Fatal(err, closeErr)
	}
}

func TestUnconfirmedIsMarkedAndNeverComplete(t *testing.T) {
	owner := &holdfast.Owner{Token: "abc", PID: 42, Host: "phone", Since: time.Unix(1, 0)}
	for _, o := range []*holdfast.Owner{nil, owner} {
		s := &clitest.Runner{T: t, Dir: "/fake", Engine: clitest.EngineFor(&clitest.UnconfirmedStore{Owner: o})}
		st := clitest.Decode[status.Line](t, s.Must("status", "--json"))
		if st.Confirmed || st.Queues["chat"].Complete || (st.Owner == nil) != (o == nil) {
			t.Errorf("status --json: %+v", st)
		}
		got := s.Run("status")
		if strings.Contains(got.Out, "yes") || strings.Contains(got.Err, "holdfast recover --dir /fake") != (o != nil) {
			t.Errorf("status: %+v", got)
		}
		if got := s.Must("show", "chat", "m", "--json"); !strings.Contains(got, `"confirmed":false`) {
			t.Errorf("show --json: %q", got)
		}
		if got := s.Run("ls", "chat", "--json"); got.Out != "" || !strings.Contains(got.Err, `"code":"unconfirmed"`) {
			t.Errorf("empty ls --json: %+v", got)
		}
	}
}

func TestVerifyFaultsExit3(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "store")}
	s.Must("init")
	s.Must("enqueue", "chat", `"whole"`, "--id", "m")
	payloads, err := filepath.Glob(filepath.Join(s.Dir, ".fs-safe-queue-v2", "objects", "*", "payload.json"))
	if err != nil || len(payloads) != 1 {
		t.Fatal(payloads, err)
	}
	if err := os.WriteFile(payloads[0], []byte(`"wh0le"`), 0o600); err != nil {
		t.Fatal(err)
	}
	got := s.Run("verify", "--json")
	r := clitest.Decode[filestore.Report](t, got.Out)
	if got.Code != clierr.ExitOperator || r.OK || len(r.Faults) != 1 || r.Faults[0].ID != "m" || clitest.Decode[session.ErrorLine](t, got.Err).Code != "faults" {
		t.Errorf("exit %d, %s, %s", got.Code, got.Out, got.Err)
	}
	if got := s.Run("show", "chat", "m", "--payload"); got.Code != clierr.ExitRefused || got.Out != "" || !strings.Contains(got.Err, "the payload is damaged: its checksum") {
		t.Errorf("show --payload: %+v", got)
	}

	// The damaged message fails, and the intact one is still delivered.
	s.Must("enqueue", "chat", `"good"`, "--id", "n")
	got = s.Run("claim", "chat", "-n", "2", "--json")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); got.Code != clierr.ExitRefused || l.Code != "damaged" || l.ID != "m" || l.Name != "m" {
		t.Errorf("exit %d, %s", got.Code, got.Err)
	}
	if c := clitest.Decode[clitest.ClaimLine](t, got.Out); c.ID != "n" {
		t.Errorf("claimed: %s", got.Out)
	}

	state := filepath.Join(s.Dir, ".fs-safe-queue-v2", "state.json")
	if err := os.WriteFile(state, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := s.Run("verify", "--json"); got.Code != clierr.ExitOperator || clitest.Decode[filestore.Report](t, got.Out).OK {
		t.Errorf("exit %d, %s", got.Code, got.Out)
	}
	if got := s.Run("verify"); strings.Contains(got.Err, "unconfirmed") || !strings.Contains(got.Out, "fault state: ") {
		t.Errorf("text output: %q", got.Out)
	}
	s.Refused(clierr.ExitOperator, "corrupt", "claim", "chat")
}
