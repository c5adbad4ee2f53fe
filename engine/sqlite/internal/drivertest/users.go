//go:build unix

package drivertest

import (
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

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
		"owner who is no member":      {visitor, 0o660, stranger, false},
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
	for name, test := range map[string]struct {
		owner int // of the directory; its group is the application's
		mode  os.FileMode
		user  *syscall.Credential
		works bool
	}{
		"root":                               {application, 0o700, root, true},
		"root for a group":                   {0, 0o775 | os.ModeSetgid, root, true},
		"member":                             {0, 0o775, colleague, true},
		"member in another user's directory": {application, 0o775, colleague, false},
		"owner who is no member":             {visitor, 0o775, stranger, false},
	} {
		t.Run("created by "+name, func(t *testing.T) {
			dir := publicDir(t, test.mode)
			must(t, os.Chown(dir, test.owner, application))
			path := filepath.Join(dir, "app.db")
			create := c.on(path, "init")
			create.SysProcAttr = &syscall.SysProcAttr{Credential: test.user}
			if out, err := create.CombinedOutput(); (err == nil) != test.works {
				t.Errorf("init returned %v, want it to work: %v\n%s", err, test.works, out)
			}
			if files, _ := os.ReadDir(dir); !test.works && len(files) != 0 {
				t.Errorf("the refused command left %v", files)
			}
			wantWritable(t, path)
		})
	}
}

func wantWritable(t *testing.T, path string) {
	t.Helper()
	if err := testrun.RoleCommand(t, "insert", path, strconv.Itoa(application)).Run(); err != nil {
		t.Errorf("the application cannot write: %v", err)
	}
}
