//go:build unix

package doctor

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	holdfast "example.com/holdfast/v2"
)

// A missing directory is checked through its parent. A missing parent is named.
func TestDoctorWithoutTheDirectory(t *testing.T) {
	parent := t.TempDir()
	s := &clitest.Runner{T: t, Dir: filepath.Join(parent, "store")}
	if x := clitest.Decode[doctorResult](t, s.Must("doctor", "--json")); x.Exists || x.CheckedDir != parent || x.Dir != s.Dir || x.Store != nil {
		t.Errorf("%+v", x)
	}
	if names, err := os.ReadDir(parent); err != nil || len(names) != 0 {
		t.Errorf("left behind: %v %v", names, err)
	}
	deep := &clitest.Runner{T: t, Dir: filepath.Join(parent, "a", "b")}
	if got := deep.Run("doctor"); got.Code != clierr.ExitIO || !strings.HasSuffix(got.Err, "; run: mkdir -p "+filepath.Join(parent, "a")+"\n") {
		t.Errorf("%+v", got)
	}
	for _, s := range []*clitest.Runner{s, deep} { // these do not create the directory
		for _, args := range [][]string{{"doctor", "--kill-test", "1"}, {"doctor", "--power-test", "prepare"}} {
			if l := clitest.Decode[session.ErrorLine](t, s.Refused(clierr.ExitRefused, "refused", args...).Err); l.Run != "mkdir -m 700 -p "+s.Dir {
				t.Errorf("%q: %+v", args, l)
			}
		}
	}
	if names, err := os.ReadDir(parent); err != nil || len(names) != 0 {
		t.Errorf("left behind: %v %v", names, err)
	}
}

// Every mode reports that the path is a file.
func TestDoctorOnAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	writeFile(t, file, "")
	for _, dir := range []string{file, filepath.Join(file, "below")} {
		s := &clitest.Runner{T: t, Dir: dir}
		for _, args := range [][]string{{"doctor"}, {"doctor", "--kill-test", "1"}, {"doctor", "--power-test", "prepare"}, {"doctor", "--power-test", "check"}} {
			if l := clitest.Decode[session.ErrorLine](t, s.Refused(clierr.ExitRefused, "refused", args...).Err); !strings.Contains(l.Error, file) || l.Run != "ls -ld "+file {
				t.Errorf("%s: %q: %+v", dir, args, l)
			}
		}
	}
}

// The suggested command inspects the cause of the error.
func TestDoctorErrorHints(t *testing.T) {
	sess := session.New(strings.NewReader(""), &bytes.Buffer{}, &bytes.Buffer{})
	existing := t.TempDir()
	sess.Dir = filepath.Join(existing, "not", "there")
	for _, c := range []struct {
		err  error
		want string // prefix
	}{
		{syscall.ENOSPC, "df " + existing},
		{syscall.EDQUOT, "df " + existing},
		{syscall.EACCES, "ls -ld " + existing},
		{syscall.EPERM, "ls -ld " + existing},
		{syscall.EIO, "holdfast doctor --dir " + sess.Dir},
		{holdfast.ErrFilesystem, "df " + sess.Dir},
		{clierr.With(syscall.ENOSPC, clierr.Details{Run: "existing hint"}), "existing hint"},
	} {
		err := explainDirError(sess, fmt.Errorf("mkdir: %w", c.err))
		if got := sess.NextCommand(clierr.KindOf(err), clierr.DetailsOf(err)); got != c.want {
			t.Errorf("%v: %q, want %q", c.err, got, c.want)
		}
	}
	err := explainDirError(sess, syscall.EROFS)
	if got := sess.NextCommand(clierr.KindOf(err), clierr.DetailsOf(err)); strings.HasPrefix(got, "df ") || got == "" {
		t.Errorf("read-only: %q", got)
	}
	if got := mountCommand(sess, nil); got != "mount" {
		t.Errorf("%q", got)
	}
	if got := mountCommand(sess, &mountInfo{Point: "/a b"}); got != `grep -F ' /a\040b ' /proc/self/mounts` {
		t.Errorf("%q", got)
	}
	if explainDirError(sess, nil) != nil {
		t.Error("nil became an error")
	}
}
