//go:build unix

package holdfast_test

import (
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// Commits neither change nor delete an object, even when nothing refers to it
// any more. Only Collect deletes.
func TestCommitsLeaveObjectsAlone(t *testing.T) {
	s, dir := storetest.New(t, storetest.Options(seam.Options{Index: storetest.AlwaysCompact}))
	objects := filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir)
	mustEnqueue(t, s, "mail", storetest.Smalls(3)...)
	before := storetest.TreeOf(t, objects)
	delete(before, objects) // gains entries

	mustEnqueue(t, s, "mail", small("later"))
	for _, d := range mustClaim(t, s, "mail", queue.ClaimOptions{Max: 4}) {
		mustDo(t, s.Ack(t.Context(), d.Receipt))
	}
	after := storetest.TreeOf(t, objects)
	for path, was := range before {
		if after[path] != was {
			t.Errorf("%s is %q, was %q", path, after[path], was)
		}
	}
}

// If the random source repeats a token, the commit fails and the object that has
// that token survives.
func TestRepeatedTokenIsRefused(t *testing.T) {
	s, dir := storetest.New(t, nil)
	enqueue := func(id string) error {
		o := storetest.Options(seam.Options{Rand: rand.NewChaCha8([32]byte{})})
		seeded, err := holdfast.Open(t.Context(), dir, o)
		mustDo(t, err)
		defer seeded.Close()
		return second(seeded.Enqueue(t.Context(), "mail", small(id)))
	}
	mustDo(t, enqueue("a"))
	storetest.WantError(t, "enqueue", enqueue("b"), fs.ErrExist, "mkdir")
	got := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 2})
	if len(got) != 1 || string(got[0].Payload) != string(small("a").Payload) {
		t.Errorf("claimed %+v, want only a", got)
	}
}
