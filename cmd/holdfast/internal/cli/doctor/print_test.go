//go:build unix

package doctor

import (
	"cmp"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/crashtest/simfs"
)

// Every check is listed, and a problem comes with its result and remedy.
func TestDoctorReport(t *testing.T) {
	m, sess, out, errs := simulatedMachine(t, func(d *simfs.Disk) {
		d.SetLockError(syscall.ENOSYS)
		d.SetLinkError(syscall.EACCES)
		d.SetZeroSizes(true)
	})
	m.Skip = map[string]string{"watch": "by the test"}
	sess.JSON = true
	runDoctor(t, m, sess)
	x := clitest.Decode[doctorResult](t, out.String())
	if l := clitest.Decode[session.ErrorLine](t, errs.String()); l.Code != "check_failed" || x.Verdict != severityFail || len(x.Checks) != len(checkNames())+1 {
		t.Fatalf("got %+v and error %+v, want every check and a failure", x, l)
	}
	marks := map[string]string{"file_lock": "FAIL", "directory_lock": "FAIL", "size_after_write": "WARN", "hard_link": "n/a", "watch": "skip"}
	for _, verbose := range []bool{false, true} {
		out.Reset()
		sess.JSON, sess.Verbose = false, verbose
		runDoctor(t, m, sess)
		text := strings.Join(strings.Fields(out.String()), " ")
		for _, c := range x.Checks {
			facts := []string{cmp.Or(marks[c.Name], "ok") + " " + title(c.Name), c.Errno, c.Remedy}
			if verbose || c.Severity != severityOK {
				facts = append(facts, c.Description, c.Purpose, c.Detail)
			}
			for _, fact := range facts {
				if !strings.Contains(text, fact) {
					t.Errorf("verbose %v: the report lacks %q:\n%s", verbose, fact, out)
				}
			}
		}
	}
}

// Other programs depend on these names.
func TestDoctorJSONFields(t *testing.T) {
	for want, v := range map[string]any{
		"checked_dir checks dir exists filesystem first_entry free_bytes leftovers mechanisms min_free_bytes mount next store verdict": doctorResult{},
		"check description detail errno outcome purpose remedy required severity":                                                      checkResult{},
	} {
		fields := clitest.Decode[map[string]any](t, string(display.JSON(v)))
		if got := strings.Join(slices.Sorted(maps.Keys(fields)), " "); got != want {
			t.Errorf("%T has fields %q, want %q", v, got, want)
		}
	}
}

// Leftovers cause no warning, and the printed commands remove them.
func TestDoctorReportsLeftovers(t *testing.T) {
	s := &clitest.Runner{T: t, Dir: filepath.Join(t.TempDir(), "it's {a}  $dir\t%s")}
	for _, name := range []string{".holdfast-doctor-old", killPrefix + "1", powerName} {
		if err := os.MkdirAll(filepath.Join(s.Dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if x := clitest.Decode[doctorResult](t, s.Must("doctor", "--json")); len(x.Leftovers) != 3 || x.FirstEntry != "" || x.Next != "" {
		t.Errorf("%+v", x)
	}
	for line := range strings.Lines(s.Must("doctor")) {
		if strings.HasPrefix(line, "  rm ") {
			if out, err := exec.Command("sh", "-c", line).CombinedOutput(); err != nil {
				t.Errorf("%s: %v: %s", line, err, out)
			}
		}
	}
	if names, err := os.ReadDir(s.Dir); err != nil || len(names) != 0 {
		t.Errorf("left behind: %v %v", names, err)
	}
}
