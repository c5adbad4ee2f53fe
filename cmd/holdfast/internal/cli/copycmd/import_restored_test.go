//go:build unix

package copycmd

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	v1 "example.com/holdfast/v1"
)

// restoreCopy replaces a store with an earlier copy.
func restoreCopy(t *testing.T, copied, dir string) {
	t.Helper()
	for _, err := range []error{os.RemoveAll(dir), os.Rename(copied, dir), os.Chmod(dir, 0o700)} {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Following the suggested commands recovers a store restored from an old copy.
func TestImportIntoARestoredStore(t *testing.T) {
	for _, open := range []bool{false, true} {
		t.Run(fmt.Sprintf("open %v", open), func(t *testing.T) {
			s := clitest.NewStore(t)
			from, failed := clitest.ImportDirs(t, map[string]string{"q/a.json": "1", "f/b.json": "2"})
			args := []string{"import-v1", "--from", from, "--failed", failed, "--queue", "mail", stopped}
			if open {
				interruptImport(s, "importing: ", args...)
			}
			copied := filepath.Join(t.TempDir(), "copy")
			if err := os.CopyFS(copied, os.DirFS(s.Dir)); err != nil {
				t.Fatal(err)
			}
			s.Must(args...)
			restoreCopy(t, copied, s.Dir)

			calls := [][]string{
				args, {"import-v1", "--from", from, "--queue", "news", stopped}, {"import-v1", "--from", from, "--queue", "mail", "--dry-run"},
				{"import-v1", "--from", from, "--queue", "mail", "--abandon"}, {"import-v1", "--from", from, "--queue", "mail", "--remove-source", "--yes"},
			}
			abandon := "holdfast import-v1 --queue mail --abandon --dir " + s.Dir
			remove := "rm " + from + "/.holdfast-import " + failed + "/.holdfast-import"
			if open {
				for _, call := range calls {
					wantHint(s, "; run: "+abandon, clierr.ExitRefused, call...)
				}
				(&clitest.Runner{T: t}).Must(strings.Fields(abandon)[1:]...)
			}
			for _, call := range calls {
				wantHint(s, "; run: "+remove,
					clierr.ExitRefused, call...)
			}
			s.Refused(clierr.ExitRefused, "not_closed", args...)
			if out, err := exec.Command("sh", "-c", remove).CombinedOutput(); err != nil {
				t.Fatalf("%s: %s", err, out)
			}
			if got := s.Must(args...); !strings.HasPrefix(got, "imported 2 messages into mail: ") {
				t.Errorf("again: %q", got)
			}
		})
	}
}

// --remove-source reports a missing failed directory and continues.
func TestImportRemovesWithoutTheFailedDirectory(t *testing.T) {
	s := clitest.NewStore(t)
	from, failed := clitest.ImportDirs(t, map[string]string{"q/a.json": "1", "f/b.json": "2"})
	s.Must("import-v1", "--from", from, "--failed", failed, "--queue", "mail", stopped)
	if err := os.RemoveAll(failed); err != nil {
		t.Fatal(err)
	}
	remove := []string{"import-v1", "--from", from, "--queue", "mail", "--remove-source", "--yes"}
	if got := s.Must(remove...); !strings.Contains(got, failed) {
		t.Errorf("got %q, want it to name %s", got, failed)
	}
	if got := importFiles(t, from); got != ".holdfast-import" {
		t.Errorf("left %q", got)
	}
	if l := clitest.Decode[removalLine](t, s.Must(append(remove, "--json")...)); l.FailedGone != failed || l.Gone != 2 {
		t.Errorf("%+v", l)
	}
}

// An I/O error in the v1 directory is not attributed to the store.
func TestImportErrorsNameTheSource(t *testing.T) {
	s := clitest.NewStore(t)
	from, _ := clitest.ImportDirs(t, map[string]string{"q/a.json": "1"})
	loop := filepath.Join(filepath.Dir(from), "loop")
	if err := os.Symlink("loop", loop); err != nil {
		t.Fatal(err)
	}
	for _, flags := range [][]string{{"--from", loop}, {"--from", from, "--failed", loop}} {
		got := wantHint(s, "; run: df "+loop, clierr.ExitIO, append([]string{"import-v1", "--queue", "mail", stopped}, flags...)...)
		if !strings.HasPrefix(got.Err, "holdfast: "+loop+": ") || strings.Contains(got.Err, s.Dir) {
			t.Errorf("%q", got.Err)
		}
	}

	c := &options{from: "/q", failed: "/f", queue: "mail", sourceStopped: true, claimBy: "rename"}
	for errno, want := range map[syscall.Errno]string{
		syscall.EACCES: "holdfast: /f: open a.json: permission denied; run: ls -la /f\n",
		syscall.EPERM:  "holdfast: /f: open a.json: operation not permitted; run: ls -la /f\n",
		syscall.EROFS:  "holdfast: /f: open a.json: read-only file system; run: df /f\n",
		syscall.ENOSPC: "holdfast: /f: open a.json: no space left on device; run: df /f\n",
	} {
		var errs strings.Builder
		sess := session.New(strings.NewReader(""), io.Discard, &errs)
		sess.Dir, sess.Command = "/s", "holdfast import-v1"
		sess.Report(explainError(sess, c, &v1.SourceError{Dir: "/f", Err: &os.PathError{Op: "open", Path: "a.json", Err: errno}}))
		if errs.String() != want || sess.ExitCode != clierr.ExitIO {
			t.Errorf("got %q, exit %d; want %q", errs.String(), sess.ExitCode, want)
		}
	}
}
