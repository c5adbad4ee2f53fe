//go:build unix

package golden

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	"example.com/holdfast/v2/internal/storetest"
)

// currentVersions are the format versions that docs/compatibility.md lists last.
var currentVersions = map[string]string{"file": "index-6", "sqlite": "6", "redis": "holdfast 5"}

func TestOnlyAWriteUpgrades(t *testing.T) {
	for _, dir := range releases(t) {
		for _, e := range engines {
			t.Run(filepath.Base(dir)+"/"+e.name, func(t *testing.T) {
				ctx, c := t.Context(), newClock()
				url, version := e.load(t, dir)
				saved, current := version(), currentVersions[e.name]
				wantVersion := func(after, want string) {
					t.Helper()
					if got := version(); got != want {
						t.Fatalf("after %s the version is %q, want %q", after, got, want)
					}
				}

				salvageAll(t, url)
				wantVersion("a salvage", saved)

				reader := openWith(t, url, c, sqlite.Options{NoUpgrade: true})
				verify(t, reader)
				contentOf(t, reader)
				defer func() { must(reader.Show(ctx, queue.Ref{Queue: "new", ID: "a"})) }() // it follows the upgrade
				wantVersion("reading", saved)

				s := open(t, url, c)
				must(s.Enqueue(ctx, "new", queue.Message{ID: "a", Payload: one}))
				wantVersion("a commit", current)
				verify(t, open(t, url, c))
			})
		}
	}
}

// salvageAll checks that a salvage of an intact store proves every message.
func salvageAll(t *testing.T, url string) {
	from := must(storeurl.OpenDamaged(t.Context(), url, nil))
	defer from.Close()
	to := memory.New(&memory.Options{Now: newClock().wall})
	defer to.Close()
	report, err := transfer.Salvage(t.Context(), from, to, filepath.Join(t.TempDir(), "lost"), transfer.Options{})
	storetest.Must(t, err)
	damage := slices.DeleteFunc(report.Damage, func(line string) bool { return strings.Contains(line, "import was unfinished") })
	if len(damage) != 0 || report.Doubtful != 0 || report.Lost.Messages != 0 {
		t.Errorf("the salvage reported %+v", report)
	}
	must(to.Show(t.Context(), queue.Ref{Queue: "mail", ID: "running"}))
}
