//go:build unix

package admin

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/internal/filestore"
)

// settled makes two orphans: the payloads of messages that were acked.
func settled(s *clitest.Runner, ids ...string) {
	s.T.Helper()
	for _, id := range ids {
		s.Must("enqueue", "chat", `"0123456789"`, "--id", id)
		s.Must("ack", clitest.Decode[clitest.ClaimLine](s.T, s.Must("claim", "chat", "--json")).Receipt)
	}
}

func objects(s *clitest.Runner) string { return filepath.Join(s.Dir, ".fs-safe-queue-v2", "objects") }

func TestCollect(t *testing.T) {
	s := clitest.NewStore(t)
	const none = "\n0 unused objects\n"
	if got := s.Must("status", "--orphans"); !strings.HasSuffix(got, none) {
		t.Errorf("status of a new store: %q, want it to end with %q", got, none)
	}
	settled(s, "a", "b")
	s.Must("enqueue", "chat", "1", "--id", "stays")
	if got := s.Must("status"); strings.Contains(got, none) {
		t.Errorf("status without --orphans: %q", got)
	}
	if got, want := s.Must("status", "--orphans"), "2 unused objects (24 bytes)\n"; !strings.HasSuffix(got, want) {
		t.Errorf("status: %q, want it to end with %q", got, want)
	}
	if got := s.Must("status"); strings.Contains(got, "unused") {
		t.Errorf("status counted orphans without --orphans: %q", got)
	}
	if l := clitest.Decode[status.Line](t, s.Must("status", "--orphans", "--json")); l.Orphans != 2 || l.Bytes != 24 {
		t.Errorf("status: %+v", l)
	}
	before := clitest.TreeOf(t, s.Dir)
	if got, want := s.Must("collect", "--dry-run"), "would free 2 objects"; !strings.HasPrefix(got, want) {
		t.Errorf("dry run: %q, want %q", got, want)
	}
	if !maps.Equal(before, clitest.TreeOf(t, s.Dir)) {
		t.Error("a dry run changed the store")
	}
	r := clitest.Decode[filestore.CollectReport](t, s.Must("collect", "--json"))
	if !r.Done || r.Objects != 2 || r.Bytes != 24 || r.LiveObjects != 1 || r.Kept == nil {
		t.Errorf("collect: %+v", r)
	}
	if got, want := s.Must("collect"), "freed 0 objects"; !strings.HasPrefix(got, want) {
		t.Errorf("again: %q, want %q", got, want)
	}
	if got := s.Must("show", "chat", "stays", "--payload"); got != "1" {
		t.Errorf("live payload after collect: %q", got)
	}
	s.TTY = true
	if got := s.Run("collect"); got.Code != 0 || !strings.Contains(got.Err, "1 of 1 examined") || !strings.HasSuffix(got.Err, "\r\x1b[K") {
		t.Errorf("on a terminal: %+v", got)
	}
	s.TTY = false
}

func TestCollectKeepsAndDefers(t *testing.T) {
	s := clitest.NewStore(t)
	settled(s, "a")
	if err := os.WriteFile(filepath.Join(objects(s), "notes.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := os.Open(objects(s))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := unix.Flock(int(d.Fd()), unix.LOCK_SH|unix.LOCK_NB); err != nil {
		t.Fatal(err)
	}
	got := s.Refused(clierr.ExitRefused, "deferred", "collect")
	if r := clitest.Decode[filestore.CollectReport](t, got.Out); !r.Deferred || r.Objects > 0 {
		t.Errorf("collect: %+v", r)
	}
	if err := unix.Flock(int(d.Fd()), unix.LOCK_UN); err != nil {
		t.Fatal(err)
	}
	want := "\nkept 1, not the name of an object: objects/notes.txt\n"
	if got := s.Must("collect"); !strings.HasSuffix(got, want) {
		t.Errorf("collect: %q, want %q", got, want)
	}
}

// Status and verify suggest collect once there is enough to free.
func TestOrphansWorthCollecting(t *testing.T) {
	s := clitest.NewStore(t)
	at := filepath.Join(objects(s), "aaaaaaaaaaaaaaaaaaaaaaaaaa")
	if err := os.Mkdir(at, 0o700); err != nil {
		t.Fatal(err)
	}
	for size, wantHint := range map[int64]bool{status.CollectHintBytes - 1: false, status.CollectHintBytes: true} {
		if err := os.WriteFile(filepath.Join(at, "payload.json"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(filepath.Join(at, "payload.json"), size); err != nil {
			t.Fatal(err)
		}
		for _, command := range [][]string{{"status", "--orphans"}, {"verify"}} {
			if got := s.Must(command...); strings.Contains(got, "holdfast collect --dir "+s.Dir) != wantHint {
				t.Errorf("%q with %d bytes: %q", command, size, got)
			}
		}
	}
	if got := s.Run("status", "--orphans", "--watch"); got.Code != clierr.ExitUsage {
		t.Errorf("status --orphans --watch: %+v", got)
	}
}

func TestWorkCollects(t *testing.T) {
	s := clitest.NewStore(t)
	settled(s, "a")
	s.Must("enqueue", "chat", "1", "--id", "m")
	got := s.Run("work", "chat", "--until-complete", "--collect-every", "1ms", "--", "/bin/sh", "-c",
		`until [ -z "$(ls "$0" | sed -n 2p)" ]; do :; done`, objects(s))
	if got.Code != 0 || !strings.Contains(got.Err, "bytes=") || strings.Contains(got.Err, "exit status") {
		t.Errorf("work: %+v", got)
	}
	if got := s.Run("work", "chat", "--collect-every", "-1s", "--", "true"); got.Code != clierr.ExitUsage {
		t.Errorf("a negative interval: %+v", got)
	}
}
