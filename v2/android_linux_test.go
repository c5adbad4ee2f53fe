package holdfast

import (
	"maps"
	"regexp"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/sandbox"
	"example.com/holdfast/internal/crashtest/testrun"
)

// inMemory are tests that play on a disk in memory, or on none, for longer than all others
// take together. They make hardly a call, and run whole without a filter; of TestCrash one
// scenario is left as a sample.
func inMemory() map[string]string {
	const why = "plays in memory"
	apart := map[string]string{}
	for _, test := range []string{
		"TestCrashCreate", "TestCrashImportRunAgain", "TestCrashThenLook", "TestCrashTwice", "TestFault", "TestFaultLeft", "TestUncertain",
		"TestHolderCrash", "TestInterleave", "TestCrashDuringRemoval", "TestWriteCostIsFlat",
	} {
		apart["^"+test+"$"] = why
	}
	var names []string
	for _, c := range crashScenarios {
		if c.name != "enqueue" {
			names = append(names, regexp.QuoteMeta(c.name))
		}
	}
	apart["^TestCrash$/^("+strings.Join(names, "|")+")$"] = why
	return apart
}

// startProcesses are tests that start one where it would be too late to leave them out. The
// others leave themselves out.
var startProcesses = map[string]string{
	"^TestManyWaitAsOne$":          inTheMiddle,
	"^TestTrial15UncertainCommit$": inTheMiddle,
	"^TestTrial26TwoHandles$":      inTheMiddle,
}

const inTheMiddle = "starts a process while it holds the lock or a commit up"

// makeLinks are tests that put links in the store's way, to see them refused.
var makeLinks = map[string]string{
	"^TestCreateWhere$/symlink":                   linksItself,
	"^TestTwoSpellings$":                          linksItself,
	"^TestReplacedWhileOpen$/symlink":             linksItself,
	"^TestBadStores$/symlink":                     linksItself,
	"^TestOddPlaces$/./symlink":                   linksItself,
	"^TestOddPlacesHardLink$":                     linksItself,
	"^TestBadStoresHardLink$":                     linksItself,
	"^TestResumeRefusesWhatItDidNotMake$/symlink": linksItself,
	"^TestAbsenceOfEvidence$":                     linksItself,
	"^TestVerify$/symlink":                        linksItself,
	"^TestVerifyHardLink$":                        linksItself,
	"^TestBackupRefuses$/link":                    linksItself,
	"^TestLinkedWhileOpen_HardLink$":              linksItself,
	"^TestBackupByHardLinks_HardLink$":            linksItself,
	"^TestRestoreRefusesADirectory$/symbolic":     linksItself,
}

const linksItself = "makes links itself, as bait"

// quickly are the reasons for which tests leave themselves out of a quick run, and where
// renameat2 is not called.
var quickly = []string{"not with -short", "HOLDFAST_REQUIRE_ALL=1"}

// The store's whole suite passes where Android's filter traps every call that not all
// devices admit, and where it traps every call that makes a link besides. One run shows both
// of all tests but those that make links themselves. Built as for a phone, without
// cgo, so that the start of Go's runtime is under the filters too.
func TestSuiteUnderFilters(t *testing.T) {
	t.Parallel()
	if !testrun.Thorough() {
		t.Skip("rebuilds and repeats the suite: set HOLDFAST_REQUIRE_ALL=1")
	}
	l := sandbox.NewLauncher(t)
	path := l.BuildTests(t)
	for how, s := range map[sandbox.Confinement]sandbox.Suite{
		sandbox.AsAppWithoutLinks: {Apart: makeLinks},
		sandbox.AsApp:             {Only: wholeTests(makeLinks)}, // whose links are no business of Android's filter
	} {
		t.Run(string(how), func(t *testing.T) {
			t.Parallel()
			apart := inMemory()
			maps.Copy(apart, startProcesses)
			maps.Copy(apart, s.Apart)
			s.Apart, s.Skips = apart, quickly
			if err := s.Run(t, l, how, path); err != nil {
				t.Error(err)
			}
		})
	}
}

// wholeTests is the pattern of the tests that these are parts of.
func wholeTests(parts map[string]string) string {
	var names []string
	for part := range parts {
		name, _, _ := strings.Cut(part, "/")
		names = append(names, name)
	}
	return strings.Join(names, "|")
}
