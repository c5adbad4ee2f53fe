//go:build unix

package migrate

import (
	"context"
	"os"
	"strings"
	"testing"

	v1 "example.com/holdfast/v1"
)

// Queues written with either claim method can be imported, and v1 can use them
// again after Abandon.
func TestImportOfRealV1Store(t *testing.T) {
	ctx := context.Background()
	for _, route := range []v1.Route{v1.HardLink, v1.RenameNoReplace} {
		t.Run(route.String(), func(t *testing.T) {
			s := newFixture(t, t.TempDir())
			old, err := v1.Open(s.from, &v1.Options{FailedDir: s.fails, ClaimBy: route})
			must(t, err)
			for _, id := range []string{"p", "c", "f", "gone"} {
				_, err := old.Enqueue(ctx, id, []byte(`{"id":"`+id+`","n":1e400}`))
				must(t, err)
			}
			for _, id := range []string{"c", "f", "gone"} {
				c, err := old.Load(ctx, id, nil)
				must(t, err)
				switch id {
				case "f":
					must(t, old.Fail(ctx, c))
				case "gone":
					must(t, old.Ack(ctx, c))
				default:
					must(t, c.Close())
				}
			}
			_, err = old.Enqueue(ctx, "c", []byte(`"newer"`))
			must(t, err, old.Close())
			for _, side := range []struct {
				state v1.EntryState
				id    string
			}{{v1.EntryPending, "p"}, {v1.EntryPending, "c"}, {v1.EntryClaimed, "c"}, {v1.EntryFailed, "f"}} {
				text, err := os.ReadFile(s.path(side.state, side.id))
				must(t, err)
				s.want[side.state.String()+"/"+side.id] = string(text)
			}

			st := s.open()
			o := s.options()
			part, cut := context.WithCancel(ctx)
			o.step = func(step string) {
				if step == "added" {
					cut()
				}
			}
			before := s.tree()
			if _, err := Import(part, st, o); err == nil {
				t.Fatal("the import was not interrupted")
			}
			if _, err := v1.Open(s.from, nil); err == nil {
				t.Error("v1 opened a directory during its import")
			}
			_, err = Abandon(ctx, st, o)
			must(t, err)
			if after := s.tree(); after != before {
				t.Errorf("Abandon did not restore the directory; before:\n%s\nafter:\n%s", before, after)
			}
			again, err := v1.Open(s.from, nil)
			must(t, err, again.Close())

			o.step = nil
			_, err = Import(ctx, st, o)
			must(t, err)
			if diff := diffMessages(s.holds(st), s.want); diff != "" {
				t.Error(diff)
			}
			_, err = RemoveSource(ctx, st, o)
			must(t, err)
			left := strings.TrimPrefix(s.names(s.from), ".fs-safe-retirements ")
			if left != ".holdfast-import" || s.names(s.fails) != ".holdfast-import" {
				t.Errorf("left %q in the queue directory and %q in the failed directory", left, s.names(s.fails))
			}
		})
	}
}
