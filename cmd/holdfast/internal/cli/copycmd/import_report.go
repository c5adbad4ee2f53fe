//go:build unix

package copycmd

import (
	"errors"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/migrate"
	v1 "example.com/holdfast/v1"
)

// importLine is the JSON output of an import or dry run.
type importLine struct {
	Queue        string        `json:"queue"`
	Store        string        `json:"store"`
	FailedDir    string        `json:"failed_dir"` // empty: none was given
	Import       string        `json:"import"`     // the token; empty for a dry run
	DryRun       bool          `json:"dry_run"`
	Resumed      bool          `json:"resumed"`
	Closed       bool          `json:"finished"`
	Claimed      int           `json:"claimed"`
	Pending      int           `json:"pending"`
	Failed       int           `json:"failed"`
	Bytes        int64         `json:"bytes"`
	Added        int           `json:"added"`
	Recovered    []string      `json:"recovered"`
	LocksRemoved []lockLine    `json:"locks_removed"`
	LocksMissing []string      `json:"locks_missing"`
	Skipped      []problemLine `json:"skipped"`
	Delivered    []string      `json:"delivered"`
	Temps        []string      `json:"temporary"`
	Strays       []string      `json:"other"`
}

type problemLine struct {
	File   string `json:"file"`
	Reason string `json:"reason"`
}

type lockLine struct {
	File  string  `json:"file"`
	ID    string  `json:"id"`
	Owner string  `json:"owner"`
	Age   float64 `json:"age_seconds"`
}

// removalLine is the JSON output of --remove-source.
type removalLine struct {
	Queue   string        `json:"queue"`
	Import  string        `json:"import"`
	Removed int           `json:"removed"`
	Gone    int           `json:"already_missing"`
	Kept    []problemLine `json:"changed"`
	Left    []string      `json:"not_imported"`

	FailedGone string `json:"missing_failed_dir,omitempty"` // the failed directory, if it is missing
}

func problemLines(problems []migrate.Problem) []problemLine {
	out := []problemLine{}
	for _, p := range problems {
		out = append(out, problemLine{p.File, strings.TrimPrefix(p.String(), p.File+": ")})
	}
	return out
}

func lockLines(locks []v1.HeldLock) []lockLine {
	out := []lockLine{}
	for _, l := range locks {
		out = append(out, lockLine{l.File, l.ID, l.Owner, l.Age.Seconds()})
	}
	return out
}

func orEmpty(names []string) []string {
	if names == nil {
		return []string{}
	}
	return names
}

func printImport(sess *session.Session, c *options, r migrate.Report) {
	if sess.JSON {
		sess.PrintJSON(importLineOf(r))
		return
	}
	imported, left := "imported", "skipped"
	if r.DryRun {
		imported = "would import"
		left = "would skip"
	}
	sess.Printf("%s %s into %s: %d claimed, %d pending, %d failed; %d bytes\n", imported, display.Plural(int64(messages(r)), "message"), r.Queue,
		r.Claimed, r.Pending, r.Failed, r.Bytes)
	switch {
	case r.Resumed && r.DryRun:
		sess.Printf("would resume an unfinished import\n")
	case r.Resumed:
		sess.Printf("resumed an unfinished import and added %s\n", display.Plural(int64(r.Added), "message"))
	}
	if r.FailedDir == "" {
		sess.Printf("failed entries are not included, because --failed was not given\n")
	}
	printSourceChanges(sess, r)
	for _, p := range r.Skipped {
		sess.Printf("%s: %s\n", left, display.Printable(p.String()))
	}
	for _, other := range []struct {
		what  string
		names []string
	}{
		{"delivery markers", r.Delivered}, {"temporary files", r.Temps}, {"unrelated files", r.Strays},
	} {
		if len(other.names) > 0 {
			sess.Printf("ignored %s: %s\n", other.what, display.Printable(strings.Join(other.names, ", ")))
		}
	}
	if r.DryRun {
		sess.Printf("dry run: nothing was changed\n")
		return
	}
	sess.Printf("the old files are still in %s\nto delete them when you no longer need them, run: %s\n", display.Printable(c.from),
		commandLine(sess, c, "--remove-source"))
}

func importLineOf(r migrate.Report) importLine {
	return importLine{
		r.Queue, r.Store, r.FailedDir, r.Token, r.DryRun, r.Resumed, r.Closed, r.Claimed, r.Pending, r.Failed, r.Bytes, r.Added,
		orEmpty(r.Recovered), lockLines(r.LocksRemoved), orEmpty(r.LocksMissing), problemLines(r.Skipped), orEmpty(r.Delivered),
		orEmpty(r.Temps), orEmpty(r.Strays),
	}
}

// printSourceChanges prints the changes made to the v1 directory.
func printSourceChanges(sess *session.Session, r migrate.Report) {
	finished, removed := "finished", "removed"
	if r.DryRun {
		finished = "would finish"
		removed = "would remove"
	}
	if len(r.Recovered) > 0 {
		sess.Printf("%s interrupted v1 operations on: %s\n", finished, strings.Join(r.Recovered, ", "))
	}
	for _, l := range r.LocksRemoved {
		sess.Printf("%s the lock %s\n", removed, display.Printable(migrate.LockText(l)))
	}
	for _, file := range r.LocksMissing {
		sess.Printf("no such lock: %s\n", display.Printable(file))
	}
}

// printUnfinished prints the changes made before an error.
func printUnfinished(sess *session.Session, r migrate.Report) {
	switch {
	case r.DryRun && len(r.LocksMissing) == 0, len(r.Recovered)+len(r.LocksRemoved)+len(r.LocksMissing)+r.Added == 0:
	case sess.JSON:
		sess.PrintJSON(importLineOf(r))
	default:
		if r.DryRun {
			r.Recovered, r.LocksRemoved = nil, nil // a dry run changed nothing
		}
		printSourceChanges(sess, r)
	}
}

func printAbandoned(sess *session.Session, c *options, r migrate.Report) {
	if sess.JSON {
		sess.PrintJSON(struct {
			Queue  string `json:"queue"`
			Import string `json:"import"`
			Result string `json:"result"`
		}{r.Queue, r.Token, "abandoned"})
		return
	}
	sess.Printf("abandoned import %s and removed its messages from queue %s\n", r.Token, r.Queue)
	if c.from == "" {
		sess.Printf("the %s files in the v1 directories were kept, because --from was not given\n", v1.MarkerFile)
	}
}

func printRemoval(sess *session.Session, c *options, r migrate.Removal) {
	if sess.JSON {
		sess.PrintJSON(removalLine{r.Queue, r.Token, r.Removed, r.Gone, problemLines(r.Kept), orEmpty(r.Left), r.FailedGone})
		return
	}
	sess.Printf("removed %s that had been imported into %s", display.Plural(int64(r.Removed), "file"), r.Queue)
	if r.Gone > 0 {
		sess.Printf(" (%d already missing)", r.Gone)
	}
	sess.Printf("\n")
	if r.FailedGone != "" {
		sess.Printf("the failed directory %s does not exist; if it was moved, pass the new path as --failed\n", display.Printable(r.FailedGone))
	}
	for _, p := range r.Kept {
		sess.Printf("kept a file that changed after the import: %s\n", display.Printable(p.String()))
	}
	if len(r.Left) > 0 {
		sess.Printf("kept files that were not imported: %s\n", display.Printable(strings.Join(r.Left, ", ")))
	}
}

// printProblems prints every file or lock in err. The error message names only
// the first few.
func printProblems(sess *session.Session, err error) {
	var files *migrate.ProblemsError
	var locks *migrate.LocksError
	var records *migrate.RecordsError
	var lines []problemLine
	switch {
	case errors.As(err, &files):
		lines = problemLines(files.Problems)
	case errors.As(err, &locks):
		for _, l := range locks.Locks {
			if sess.JSON {
				sess.PrintJSON(lockLines([]v1.HeldLock{l})[0])
			} else {
				sess.Printf("%s\n", display.Printable(migrate.LockText(l)))
			}
		}
	case errors.As(err, &records):
		for _, r := range records.Records {
			lines = append(lines, problemLine{r.File, r.Why})
		}
	}
	for _, l := range lines {
		if sess.JSON {
			sess.PrintJSON(l)
		} else {
			sess.Printf("%s: %s\n", display.Printable(l.File), display.Printable(l.Reason))
		}
	}
}
