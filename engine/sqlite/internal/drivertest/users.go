//go:build unix

package drivertest

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/reexec"
	"example.com/holdfast/internal/crashtest/testrun"
)

// The users need not exist. Each has a group with the same number.
const (
	application = 41001
	visitor     = 41002
)

// While the application is stopped, another user runs a command that is then
// killed. The application must be able to write afterwards.
func (d Driver) testOtherUsers(t *testing.T, c command) {
	if os.Geteuid() != 0 {
		testrun.Skip(t, "needs root to act as other users")
	}
	root := &syscall.Credential{}
	stranger := &syscall.Credential{Uid: visitor, Gid: visitor}
	colleague := &syscall.Credential{Uid: visitor, Gid: visitor, Groups: []uint32{application}}
	for name, test := range map[string]struct {
		owner int // of the database; its group is the application's
		mode  os.FileMode
		user  *syscall.Credential
		works bool
	}{
		"root":                        {application, 0o600, root, true},
		"reader":                      {application, 0o644, stranger, false},
		"writable by all":             {application, 0o666, stranger, true},
		"owner outside of the group":  {application, 0o660, colleague, false},
		"group of root's database":    {0, 0o660, colleague, true},
		"owner of a group's database": {visitor, 0o660, colleague, true},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(publicDir(t, 0o777), "app.db")
			c.run(t, path, "init")
			must(t, os.Chown(path, test.owner, application))
			must(t, os.Chmod(path, test.mode))
			if worked := c.enqueueAndDie(t, path, test.user) != ""; worked != test.works {
				t.Errorf("the command worked: %v, want %v", worked, test.works)
			}
			wantWritable(t, path)
		})
	}
	t.Run("created by root", func(t *testing.T) {
		path := filepath.Join(publicDir(t, 0o700), "app.db")
		must(t, os.Chown(filepath.Dir(path), application, application))
		c.run(t, path, "init")
		wantWritable(t, path)
	})
}

func wantWritable(t *testing.T, path string) {
	t.Helper()
	if err := reexec.Command(t, "insert", path, strconv.Itoa(application)).Run(); err != nil {
		t.Errorf("the application cannot write: %v", err)
	}
}
