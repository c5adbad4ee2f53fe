package seccomp

import (
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/sandbox"
)

const (
	simulated         = "uses a simulated disk"
	startsProcessLate = "starts a process while it holds the lock or blocks a commit"
	createsLinks      = "creates links"
)

// confinedSuites lists the packages whose tests are repeated under the filters.
// The other suites start processes or use a simulated disk.
var confinedSuites = []struct {
	dir     string            // relative to the repository
	only    string            // a -run pattern; empty: all tests
	exclude map[string]string // -skip patterns and their reasons
	links   map[string]string // tests that create links for the store to refuse
}{
	{
		dir: "v2",
		exclude: map[string]string{
			"^TestWriteCostIsFlat$":          simulated,
			"^TestLockWaitIsShared$":         startsProcessLate,
			"^TestLockExcludesOtherHandles$": startsProcessLate,
		},
		links: map[string]string{
			"^TestCreateDestinations$/symlink": createsLinks,
			"^TestReplacedWhileOpen$/symlink":  createsLinks,
			"^TestIrregularHolderFiles$":       createsLinks,
		},
	},
	{
		dir: "v2/internal/suite/hostile",
		links: map[string]string{
			"^TestBadStores$/symlink":                 createsLinks,
			"^TestWrongFileType$/./symlink":           createsLinks,
			"^TestWrongFileTypeHardLink$":             createsLinks,
			"^TestResumeRefusesForeignFiles$/symlink": createsLinks,
		},
	},
	{dir: "v2/internal/suite/linear", only: "^Test(Linearizable|Differential|ExtremeArguments)$"},
	{dir: "worker"},
}

// allowedSkips lists the skip messages that are accepted under the filters.
var allowedSkips = []string{"not with -short", "HOLDFAST_FULL=1", "run by make evidence"}

// The tests pass under Android's seccomp filter, also with link calls trapped.
// They are built without cgo, as for a phone, and runtime start-up is filtered too.
func TestSuitesUnderFilters(t *testing.T) {
	t.Parallel()
	l := sandbox.NewLauncher(t)
	for _, c := range confinedSuites {
		t.Run(filepath.Base(c.dir), func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join("../../../..", c.dir)
			path := l.BuildTests(t, dir)

			excluded := map[string]string{}
			maps.Copy(excluded, c.exclude)
			maps.Copy(excluded, c.links)
			rest := sandbox.Suite{Dir: dir, Only: c.only, Exclude: excluded, Skips: allowedSkips}
			if err := rest.Run(t, l, sandbox.AsAppWithoutLinks, path); err != nil {
				t.Error(err)
			}
			if len(c.links) == 0 {
				return
			}
			linking := sandbox.Suite{Dir: dir, Only: parentTests(c.links), Skips: allowedSkips}
			if err := linking.Run(t, l, sandbox.AsApp, path); err != nil {
				t.Error(err)
			}
		})
	}
}

// parentTests returns a pattern for the top-level tests of the given subtests.
func parentTests(parts map[string]string) string {
	var names []string
	for part := range parts {
		name, _, _ := strings.Cut(part, "/")
		names = append(names, name)
	}
	return strings.Join(names, "|")
}
