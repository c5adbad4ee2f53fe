//go:build unix

package admin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	holdfast "example.com/holdfast/v2"
)

// A dead owner's record, even an unreadable one, blocks writes until recovery.
func TestRecover(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1", "--id", "m")
	lock := filepath.Join(s.Dir, ".fs-safe-queue-v2", ".state-transfer.lock")
	f, err := os.OpenFile(lock, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString("{half a record"); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}

	got := s.Refused(clierr.ExitOperator, "stale_lock", "claim", "chat")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); l.Run != "holdfast recover --dir "+s.Dir {
		t.Errorf("the next command is %q", l.Run)
	}
	s.Refused(clierr.ExitOperator, "stale_lock", "enqueue", "chat", "2")
	st := clitest.Decode[status.Line](t, s.Must("status", "--json"))
	if st.Confirmed || st.Owner == nil || st.Queues["chat"].Pending != 1 {
		t.Errorf("status: %+v", st)
	}
	if got := s.Run("show", "chat", "m", "--payload").Out; got != "1" {
		t.Errorf("show: %q", got)
	}

	type recovered struct {
		Recovered    bool            `json:"recovered"`
		Owner        *holdfast.Owner `json:"owner"`
		Revision     uint64          `json:"revision"`
		TempsRemoved int             `json:"temps_removed"`
	}
	r := clitest.Decode[recovered](t, s.Must("recover", "--json"))
	if !r.Recovered || r.Owner == nil || r.Revision <= st.Revision {
		t.Errorf("recover: %+v", r)
	}
	if got := s.Must("recover"); got != "nothing to recover\n" {
		t.Errorf("again: %q", got)
	}
	s.Must("claim", "chat")
}

func TestInitRefuses(t *testing.T) {
	s := clitest.NewStore(t)
	s.Refused(clierr.ExitRefused, "exists", "init")
	s.Refused(clierr.ExitRefused, "exists", "init", "--resume")

	full := &clitest.Runner{T: t, Dir: t.TempDir()}
	if err := os.WriteFile(filepath.Join(full.Dir, "notes.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(full.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	got := full.Refused(clierr.ExitRefused, "not_empty", "init")
	if l := clitest.Decode[session.ErrorLine](t, got.Err); !strings.Contains(l.Error, "notes.txt") || l.Run != "holdfast init --dir "+full.Dir+"/holdfast" {
		t.Errorf("%+v", l)
	}

	open := &clitest.Runner{T: t, Dir: t.TempDir()}
	if err := os.Chmod(open.Dir, 0o777); err != nil {
		t.Fatal(err)
	}
	open.Refused(clierr.ExitOperator, "unsafe", "init")

	noStore := &clitest.Runner{T: t, Dir: t.TempDir()}
	noStore.Refused(clierr.ExitOperator, "no_store", "claim", "chat")
}

func TestRecoverCreatesADeletedLockOnlyWithConfirmation(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1", "--id", "m")
	if err := os.Remove(filepath.Join(s.Dir, ".fs-safe-queue-v2", ".state-transfer.lock")); err != nil {
		t.Fatal(err)
	}
	s.Refused(clierr.ExitOperator, "lock_missing", "claim", "chat")
	s.Refused(clierr.ExitOperator, "lock_missing", "recover")
	if got := s.Run("recover", "--all-stopped"); !strings.Contains(got.Out, "recovered at revision") {
		t.Errorf("recover --all-stopped: %+v", got)
	}
	s.Must("claim", "chat")
}
