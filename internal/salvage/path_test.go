//go:build unix

package salvage

import (
	"errors"
	"os"
	"testing"

	"example.com/holdfast/queue"
)

func TestLostPathMustBeOutsideTheSource(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(
		os.MkdirAll("store/inner", 0o700), os.Symlink("store/inner", "link"),
		os.Symlink("a.db-journal", "dangling"), os.Symlink("a.db", "alias.db"), os.Symlink("loop/loop", "loop"),
		os.WriteFile("a.db", nil, 0o600), os.WriteFile("b.partial", nil, 0o600),
	); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		source, path string
		refused      bool
	}{
		{"store", "store/missing/lost", true},
		{"store", "link/lost", true},
		{"store", "link/../lost", true},
		{"store", "missing/../store/lost", true},
		{"store", "store/../lost", false},
		{"store", "store-wal", false},
		{"a.db", "a.db", true},
		{"a.db", "a.db-wal", true},
		{"a.db", "a.db-shm", true},
		{"a.db", "a.db-journal", true},
		{"a.db", "a.db-new", false},
		{"b.partial", "b", true},
		{"a.db", "a.db-JOURNAL", true},
		{"a.db", "dangling", true},
		{"alias.db", "a.db-journal", true},
		{"a.db", "loop", false},
		{"new.db", "link/../../new.db-journal", true},
		{"new", "new/lost", true},
		{"new", "new.lost", false},
	} {
		if err := CheckLostPath("path", c.path, c.source); errors.Is(err, queue.ErrInvalid) != c.refused {
			t.Errorf("%s beside %s: got %v, want a refusal: %v", c.path, c.source, err, c.refused)
		}
	}
}
