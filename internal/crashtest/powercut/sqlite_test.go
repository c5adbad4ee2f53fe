//go:build linux

package powercut

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/queue"
)

// sqliteEngine keeps the queue in one table, with one transaction per op. It
// drives the sqlite3 shell, so the module does not depend on a driver.
type sqliteEngine struct {
	t    *testing.T
	path string
	cmd  *exec.Cmd
	in   io.Writer
	out  *bufio.Scanner
}

func newSQLite(t *testing.T, dir string) engine {
	return &sqliteEngine{t: t, path: filepath.Join(dir, "queue.db")}
}

// query runs sql and returns the rows once the shell has finished it.
func (e *sqliteEngine) query(sql string) (rows []string, err error) {
	if _, err := fmt.Fprintf(e.in, "%s;\nSELECT 'done';\n", sql); err != nil {
		return nil, err
	}
	for e.out.Scan() {
		if e.out.Text() == "done" {
			return rows, nil
		}
		rows = append(rows, e.out.Text())
	}
	return nil, fmt.Errorf("sqlite3 exited: %.200q", rows)
}

func (e *sqliteEngine) recover() (existed bool, err error) {
	e.cmd = exec.Command("sqlite3", "-batch", "-bail", "-init", "/dev/null", e.path)
	e.in, err = e.cmd.StdinPipe()
	must(e.t, err)
	out, err := e.cmd.StdoutPipe()
	must(e.t, err)
	e.cmd.Stderr, e.out = e.cmd.Stdout, bufio.NewScanner(out)
	must(e.t, e.cmd.Start())
	rows, err := e.query(`PRAGMA synchronous=FULL; PRAGMA journal_mode=WAL; SELECT name FROM sqlite_schema;
		CREATE TABLE IF NOT EXISTS messages (id TEXT PRIMARY KEY, state TEXT, payload TEXT)`)
	if err == nil && !slices.Contains(rows, "wal") {
		err = fmt.Errorf("journal mode is not WAL: %q", rows)
	}
	return slices.Contains(rows, "messages"), err
}

func (e *sqliteEngine) apply(o op) (err error) {
	where := " WHERE id IN ('" + strings.Join(o.ids, "','") + "')"
	switch o.verb {
	case "create":
		_, err = e.recover()
	case "enqueue":
		var rows []string
		for _, id := range o.ids {
			rows = append(rows, fmt.Sprintf("('%s','%s','%s')", id, queue.Ready, payload(id)))
		}
		_, err = e.query("INSERT INTO messages VALUES " + strings.Join(rows, ","))
	case "claim", "retry", "fail":
		_, err = e.query(fmt.Sprintf("UPDATE messages SET state='%s'%s", stateAfter[o.verb], where))
	case "ack", "purge":
		_, err = e.query("DELETE FROM messages" + where)
	case "collect":
		_, err = e.query("PRAGMA wal_checkpoint(TRUNCATE)")
	case "crash":
		if err = e.apply(do("enqueue", o.ids...)); err == nil {
			e.close()
			_, err = e.recover()
		}
	default:
		err = fmt.Errorf("unknown verb %q", o.verb)
	}
	return err
}

func (e *sqliteEngine) read() (map[string]queue.State, error) {
	rows, err := e.query("PRAGMA integrity_check; SELECT * FROM messages")
	if err != nil {
		return nil, err
	}
	if rows[0] != "ok" {
		return nil, fmt.Errorf("integrity check: %s", rows[0])
	}
	found := map[string]queue.State{}
	for _, row := range rows[1:] {
		columns := strings.Split(row, "|")
		if len(columns) != 3 || columns[0] == "" || columns[2] != payload(columns[0]) {
			return nil, fmt.Errorf("message %.20q has the wrong payload", columns[0])
		}
		found[columns[0]] = queue.State(columns[1])
	}
	return found, nil
}

// close kills the shell, which leaves the WAL for the next one to recover.
func (e *sqliteEngine) close() {
	_ = e.cmd.Process.Kill() // it may have exited on an error
	_ = e.cmd.Wait()
}
