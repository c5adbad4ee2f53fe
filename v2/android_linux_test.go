package holdfast

import (
	"maps"
	"regexp"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/sandbox"
	"example.com/holdfast/internal/crashtest/testrun"
)

// inMemory lists the slow tests that use a simulated disk. They make few system
// calls, so only one scenario of TestCrash runs under the filters.
func inMemory() map[string]string {
	const why = "uses a simulated disk"
	excluded := map[string]string{}
	for _, test := range []string{
		"TestCrashCreate", "TestCrashImportRunAgain", "TestCrashThenRead", "TestCrashTwice", "TestFault", "TestFaultThenExit", "TestUncertain",
		"TestHolderCrash", "TestInterleave", "TestCrashDuringRemoval", "TestWriteCostIsFlat",
	} {
		excluded["^"+test+"$"] = why
	}
	var names []string
	for _, c := range crashScenarios {
		if c.name != "enqueue" {
			names = append(names, regexp.QuoteMeta(c.name))
		}
	}
	excluded["^TestCrash$/^("+strings.Join(names, "|")+")$"] = why
	return excluded
}

// startProcesses lists the tests that start a process too late to skip
// themselves.
var startProcesses = map[string]string{
	"^TestLockWaitIsShared$":         startsProcessLate,
	"^TestSyncErrorAfterRename$":     startsProcessLate,
	"^TestLockExcludesOtherHandles$": startsProcessLate,
}

const startsProcessLate = "starts a process while it holds the lock or blocks a commit"

// makeLinks lists the tests that create links for the store to refuse.
var makeLinks = map[string]string{
	"^TestCreateDestinations$/symlink":        createsLinks,
	"^TestReplacedWhileOpen$/symlink":         createsLinks,
	"^TestBadStores$/symlink":                 createsLinks,
	"^TestWrongFileType$/./symlink":           createsLinks,
	"^TestWrongFileTypeHardLink$":             createsLinks,
	"^TestResumeRefusesForeignFiles$/symlink": createsLinks,
	"^TestIrregularHolderFiles$":              createsLinks,
}

const createsLinks = "creates links"

// allowedSkips lists the skip messages that are accepted under the filters.
var allowedSkips = []string{"not with -short", "HOLDFAST_REQUIRE_ALL=1", "run by make evidence"}

// The suite passes under Android's seccomp filter, also with link calls trapped.
// It is built without cgo, as for a phone, and runtime start-up is filtered too.
func TestSuiteUnderFilters(t *testing.T) {
	t.Parallel()
	if !testrun.Thorough() {
		t.Skip("rebuilds and repeats the suite: set HOLDFAST_REQUIRE_ALL=1")
	}
	l := sandbox.NewLauncher(t)
	path := l.BuildTests(t)
	for how, s := range map[sandbox.Confinement]sandbox.Suite{
		sandbox.AsAppWithoutLinks: {Exclude: makeLinks},
		sandbox.AsApp:             {Only: parentTests(makeLinks)},
	} {
		t.Run(string(how), func(t *testing.T) {
			t.Parallel()
			excluded := inMemory()
			maps.Copy(excluded, startProcesses)
			maps.Copy(excluded, s.Exclude)
			s.Exclude, s.Skips = excluded, allowedSkips
			if err := s.Run(t, l, how, path); err != nil {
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
