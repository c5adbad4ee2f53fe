//go:build unix

package drivertest

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

// A command is the path of the holdfast program.
type command string

// buildCommand builds the program where every user can run it.
func buildCommand(t *testing.T) command {
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "example.com/holdfast").Output()
	must(t, err)
	path := filepath.Join(publicDir(t, 0o755), "holdfast")
	build := exec.Command("go", "build", "-ldflags=-s", "-o", path, "./cmd/holdfast")
	build.Dir = strings.TrimSpace(string(root))
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return command(path)
}

// publicDir is like t.TempDir, but other users can reach it.
func publicDir(t *testing.T, mode os.FileMode) string {
	dir, err := os.MkdirTemp("", "drivertest")
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	must(t, os.Chmod(dir, mode))
	return dir
}

func (c command) on(path string, args ...string) *exec.Cmd {
	return exec.Command(string(c), append([]string{"--store", "sqlite:" + path}, args...)...)
}

func (c command) run(t *testing.T, path string, args ...string) {
	t.Helper()
	if out, err := c.on(path, args...).CombinedOutput(); err != nil {
		t.Fatalf("holdfast %q: %v\n%s", args, err, out)
	}
}

// enqueueAndDie enqueues one message as the given user, who may be nil, and kills
// the command with the database open. It returns the message's ID, or "" if the
// command failed.
func (c command) enqueueAndDie(t *testing.T, path string, user *syscall.Credential) string {
	cmd := c.on(path, "enqueue", "q", "--ndjson", "--json")
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: user}
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	fmt.Fprintln(in, 1)
	var enqueued struct{ ID string }
	_ = json.NewDecoder(out).Decode(&enqueued) // on failure there is no output
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	return enqueued.ID
}

// WithCommand runs the tests in which the holdfast command uses the same file.
func (d Driver) WithCommand(t *testing.T) {
	c := buildCommand(t)
	t.Run("rows survive", func(t *testing.T) { d.testRowsSurvive(t, c) })
	t.Run("other users", func(t *testing.T) { d.testOtherUsers(t, c) })
	t.Run("suspended", func(t *testing.T) { d.testSuspended(t, c) })
	t.Run("kills", func(t *testing.T) {
		d.Kill(t, func(path string) []string {
			c.run(t, path, "verify")
			return []string{"enqueued " + c.enqueueAndDie(t, path, nil)}
		})
	})
}

// insert adds a row to the application's table, as the user args[1] if there is
// one, and prints the number of rows.
func (d Driver) insert(args []string) error {
	if len(args) > 1 {
		if err := becomeUser(args[1]); err != nil {
			return err
		}
	}
	db, err := d.open(args[0])
	if err != nil {
		return err
	}
	defer db.Close()
	if _, err := db.Exec("CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY)"); err != nil {
		return err
	}
	if _, err := db.Exec("INSERT INTO orders VALUES (?)", rand.Text()); err != nil {
		return err
	}
	var rows int
	if err := db.QueryRow("SELECT count(*) FROM orders").Scan(&rows); err != nil {
		return err
	}
	fmt.Print(rows)
	return nil
}

// becomeUser switches to a user whose only group has the same number.
func becomeUser(number string) error {
	id, err := strconv.Atoi(number)
	if err != nil {
		return err
	}
	if err := syscall.Setgroups(nil); err != nil {
		return err
	}
	if err := syscall.Setgid(id); err != nil {
		return err
	}
	return syscall.Setuid(id)
}

// If the store dropped the application's locks, the command would believe that it
// is the last user and delete the log. The application would go on committing to
// the deleted file.
func (d Driver) testRowsSurvive(t *testing.T, c command) {
	ctx := t.Context()
	path := newPath(t)
	db := d.openDB(t, path)
	s := openStore(t, db, patient)
	must(t, errOf(db.Exec(createOrders)))
	must(t, placeOrder(ctx, db, s, "first"))

	// Use everything that touches the files.
	must(t, errOf(s.Health(ctx, queue.HealthOptions{})))
	must(t, s.Verify(ctx))
	waited := make(chan error)
	go func() { waited <- s.WaitDue(ctx, "q") }()
	c.run(t, path, "enqueue", "q", "1")
	must(t, <-waited)
	byURL, err := storeurl.OpenOrCreate(ctx, "sqlite:"+path, &storeurl.Options{SQLiteDriver: d.Name})
	must(t, err)
	must(t, byURL.Close())
	if _, err := storeurl.OpenOrCreate(ctx, path, nil); err == nil {
		t.Fatal("the file engine opened a database")
	}
	must(t, s.Close())

	c.run(t, path, "status")
	for i := range 10 {
		must(t, errOf(db.Exec("INSERT INTO orders VALUES (?)", i)))
	}
	if out, err := testrun.RoleCommand(t, "insert", path).Output(); string(out) != "12" {
		t.Errorf("another process added a row to 11 and found %s, %v", out, err)
	}
}

// A command that imports without a break holds the write lock most of the time.
func (d Driver) testSuspended(t *testing.T, c command) {
	path := newPath(t)
	db := d.openDB(t, path)
	s := openStore(t, db, patient)
	cmd := c.on(path, "enqueue", "q", "--ndjson")
	cmd.Stdin = strings.NewReader(strings.Repeat("1\n", 10_000_000))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // an orphaned group ignores these signals
	must(t, cmd.Start())
	defer cmd.Wait()
	defer cmd.Process.Kill()
	must(t, s.WaitDue(t.Context(), "q"))
	for _, signal := range []syscall.Signal{syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU} {
		must(t, cmd.Process.Signal(signal))
		var status syscall.WaitStatus
		must(t, errOf(syscall.Wait4(cmd.Process.Pid, &status, syscall.WUNTRACED, nil)))
		if status.Exited() || status.Signaled() || status.StopSignal() == signal {
			t.Fatalf("%v: got status %#x, want the command to stop itself", signal, status)
		}
		must(t, errOf(db.Exec("BEGIN IMMEDIATE; COMMIT")))

		// It goes on after SIGCONT.
		must(t, errOf(s.Clear(t.Context(), "q", queue.ClearOptions{})))
		must(t, cmd.Process.Signal(syscall.SIGCONT))
		must(t, s.WaitDue(t.Context(), "q"))
	}
}
