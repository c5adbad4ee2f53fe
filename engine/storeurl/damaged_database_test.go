//go:build unix && !holdfast_lite

package storeurl_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	_ "github.com/ncruces/go-sqlite3/driver"

	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
)

// readyInMail is enough messages for many SQLite pages and HSCAN steps.
const readyInMail = 150

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func onlyError[T any](_ T, err error) error { return err }

func mailID(i int) string { return fmt.Sprintf("id%03d", i) }

func payloadOf(id string) string { return `{"payload_of":"` + id + `"}` }

// fillForSalvage creates a store whose queue mail has ready messages, and whose
// queue other has every other kind of record.
func fillForSalvage(t *testing.T, url string) {
	ctx := t.Context()
	s, err := storeurl.Create(ctx, url, nil)
	noError(t, err)
	var batch []queue.Message
	for i := range readyInMail {
		batch = append(batch, queue.Message{ID: mailID(i), Payload: []byte(payloadOf(mailID(i)))})
	}
	noError(t, onlyError(s.EnqueueBatch(ctx, "mail", batch)))
	load := func(id string) queue.Receipt {
		m := queue.Message{ID: id, Group: "g", Unique: id, Retention: time.Hour, Payload: []byte(payloadOf(id))}
		noError(t, onlyError(s.Enqueue(ctx, "other", m)))
		d, err := s.Load(ctx, "other", id, queue.LoadOptions{})
		noError(t, err)
		return d.Receipt
	}
	noError(t, s.Ack(ctx, load("acked")))
	noError(t, onlyError(s.Fail(ctx, load("failed"), queue.FailOptions{})))
	noError(t, s.SaveCheckpoint(ctx, load("running"), []byte(`"half"`)))
	noError(t, onlyError(s.SetPeriodic(ctx, queue.Periodic{Queue: "other", Name: "daily", Every: 24 * time.Hour, Message: queue.Message{Payload: []byte("1")}})))
	noError(t, s.Close())
}

// salvaged is the result of salvaging a store from fillForSalvage.
type salvaged struct {
	transfer.SalvageReport
	missing      []string // IDs that are not pending in mail
	lostAndFound string
}

// salvageURL checks what must hold after any damage to the queue mail.
func salvageURL(t *testing.T, url string) (out salvaged) {
	ctx, dir := t.Context(), t.TempDir()
	from, err := storeurl.OpenDamaged(ctx, url, nil)
	noError(t, err)
	defer func() { noError(t, from.Close()) }()
	to, err := storeurl.Create(ctx, filepath.Join(dir, "store"), nil)
	noError(t, err)
	defer to.Close()
	out.SalvageReport, err = transfer.Salvage(ctx, from, to, filepath.Join(dir, "lost"), transfer.Options{})
	noError(t, err)
	noError(t, to.(interface{ Verify(context.Context) error }).Verify(ctx))
	lost, err := os.ReadFile(filepath.Join(dir, "lost"))
	noError(t, err)
	out.lostAndFound = string(lost)

	for i := range readyInMail {
		shown, err := to.Show(ctx, queue.Ref{Queue: "mail", ID: mailID(i)})
		if errors.Is(err, queue.ErrNotFound) {
			out.missing = append(out.missing, mailID(i))
		} else if err != nil || shown.State != queue.Ready || string(shown.Payload) != payloadOf(mailID(i)) {
			t.Fatalf("%s: got %+v, %v", mailID(i), shown, err)
		}
	}
	running, err := to.Show(ctx, queue.Ref{Queue: "other", ID: "running"})
	noError(t, err)
	schedules, err := to.ListPeriodic(ctx, "other")
	noError(t, err)
	p := out.Proven
	if p.Pending != int64(readyInMail+1-len(out.missing)) || p.Released != 1 || p.Failed != 1 || p.Retained != 1 || out.Doubtful != 0 ||
		string(running.Checkpoint) != `"half"` || len(schedules) != 1 {
		t.Fatalf("got %+v, %+v and %d schedules", out.SalvageReport, running, len(schedules))
	}
	return out
}

// want checks the messages that the new store lacks, the damage that the report
// names, and the contents of the lost-and-found file.
func (s salvaged) want(t *testing.T, missing []string, damage string, kept ...string) {
	t.Helper()
	if !slices.Equal(s.missing, missing) {
		t.Errorf("missing %q, want %q", s.missing, missing)
	}
	if !strings.Contains(strings.Join(s.Damage, "\n"), damage) {
		t.Errorf("the report has %q, want %q", s.Damage, damage)
	}
	if len(missing) == 0 && s.lostAndFound != "" {
		t.Errorf("nothing is missing, but lost-and-found has %s", s.lostAndFound)
	}
	for _, text := range kept {
		if !strings.Contains(s.lostAndFound, text) {
			t.Errorf("lost-and-found lacks %s:\n%s", text, s.lostAndFound)
		}
	}
}

// wantFault checks that opening or verifying the store fails with want.
func wantFault(t *testing.T, url string, want error) {
	t.Helper()
	s, err := storeurl.Open(t.Context(), url, nil)
	if err == nil {
		err = s.(interface{ Verify(context.Context) error }).Verify(t.Context())
		noError(t, s.Close())
	}
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

// wantInUse checks that a salvage notices a commit in its source.
func wantInUse(t *testing.T, url string) {
	ctx := t.Context()
	from, err := storeurl.OpenDamaged(ctx, url, nil)
	noError(t, err)
	defer from.Close()
	noError(t, onlyError(from.(salvage.Source).Read(ctx)))
	s, err := storeurl.Open(ctx, url, nil)
	noError(t, err)
	noError(t, s.Pause(ctx, "mail", queue.PauseOptions{}), s.Close())
	if err := from.(salvage.Source).Unchanged(ctx); !errors.Is(err, transfer.ErrInUse) {
		t.Errorf("got %v after a commit", err)
	}
}

// An empty store passes for a new destination, and must not be closed as one.
func TestSalvageIntoItself(t *testing.T) {
	for name, url := range map[string]func(*testing.T) string{
		"file":   func(t *testing.T) string { return filepath.Join(t.TempDir(), "store") },
		"sqlite": func(t *testing.T) string { return "sqlite:" + filepath.Join(t.TempDir(), "store") },
		"redis":  func(t *testing.T) string { return redistest.Start(t, redistest.Options{}).URL("s") + "&timeout=2m" },
	} {
		t.Run(name, func(t *testing.T) {
			ctx, url := t.Context(), url(t)
			s, err := storeurl.Create(ctx, url, nil)
			noError(t, err)
			defer s.Close()
			from, err := storeurl.OpenDamaged(ctx, url, nil)
			noError(t, err)
			defer from.Close()
			_, err = transfer.Salvage(ctx, from, s, filepath.Join(t.TempDir(), "lost"), transfer.Options{})
			if !errors.Is(err, queue.ErrInvalid) {
				t.Errorf("got %v, want ErrInvalid", err)
			}
			noError(t, onlyError(s.Enqueue(ctx, "mail", queue.Message{Payload: []byte("1")})))
		})
	}
}

func TestSalvageRedis(t *testing.T) {
	server := redistest.Start(t, redistest.Options{Config: []string{"appendfsync no"}})
	newStore := func(t *testing.T, script string) (url string) {
		name := rand.Text()
		url = server.URL(name) + "&accept_data_loss=true&timeout=2m"
		fillForSalvage(t, url)
		key := "holdfast:{" + name + "}:"
		server.Must(t, "EVAL", "local R, I, P = unpack(KEYS) "+script+" return 1", "3", key+"records", key+"index", key+"payloads")
		return url
	}
	const queueRecord = "local q = cmsgpack.unpack(redis.call('HGET', R, 'queue mail')) "
	one := []string{"id007"}
	for name, c := range map[string]struct {
		script, damage string
		missing, kept  []string
		fault          error // nil: queue.ErrCorrupt
	}{
		"deleted index entry": {script: "redis.call('ZPOPMAX', I)", damage: "index"},
		"deleted index":       {script: "redis.call('DEL', I)", damage: "index"},
		"overwritten index":   {script: "redis.call('SET', I, 'x')", damage: "index"},
		"deleted header":      {script: "redis.call('HDEL', R, 'header')", damage: "header"},
		"wrong counts":        {script: queueRecord + "q[8] = 3 redis.call('HSET', R, 'queue mail', cmsgpack.pack(q))"},
		"deleted record":      {"redis.call('HDEL', R, 'slot mail id007')", "records", one, []string{payloadOf("id007")}, nil},
		"unreadable record": {
			"redis.call('HSET', R, 'slot mail id007', 'garbage')", "slot mail id007", one,
			[]string{payloadOf("id007"), base64.StdEncoding.EncodeToString([]byte("garbage"))}, nil,
		},
		"altered payload": {
			"local s = cmsgpack.unpack(redis.call('HGET', R, 'slot mail id007')) redis.call('HSET', P, s[1][1], 'garbage')", "", one,
			[]string{`"id007"`, base64.StdEncoding.EncodeToString([]byte("garbage"))}, queue.ErrDamaged,
		},
	} {
		t.Run(name, func(t *testing.T) {
			url := newStore(t, c.script)
			wantFault(t, url, cmp.Or(c.fault, queue.ErrCorrupt))
			before := server.Info("rdb_changes_since_last_save")
			salvageURL(t, url).want(t, c.missing, c.damage, c.kept...)
			if after := server.Info("rdb_changes_since_last_save"); after != before || after == "" {
				t.Errorf("the server's changes went from %q to %q", before, after)
			}
		})
	}
	wantInUse(t, newStore(t, ""))
	for script, want := range map[string]error{
		"redis.call('DEL', R, I, P)":                      queue.ErrNoStore,
		"redis.call('HSET', R, 'format', 'holdfast 999')": queue.ErrVersion,
	} {
		if _, err := storeurl.OpenDamaged(t.Context(), newStore(t, script), nil); !errors.Is(err, want) {
			t.Errorf("after %s: got %v, want %v", script, err, want)
		}
	}
}

func TestSalvageSQLite(t *testing.T) {
	const pageBytes = 2048
	original := filepath.Join(t.TempDir(), "queue.db")
	fillForSalvage(t, "sqlite:"+original)
	db, err := sql.Open("sqlite3", "file:"+original)
	noError(t, err)
	noError(t, onlyError(db.Exec("VACUUM"))) // leaves no old copies of rows
	rootOf := func(name string) (page int) {
		noError(t, db.QueryRow("SELECT rootpage - 1 FROM sqlite_schema WHERE name = ?", name).Scan(&page))
		return page
	}
	stateIndex, header := rootOf("holdfast_by_state"), rootOf("holdfast_store")
	noError(t, db.Close())
	intact, err := os.ReadFile(original)
	noError(t, err)

	// damaged returns a copy after a script, and with some pages zeroed.
	damaged := func(t *testing.T, script string, pages ...int) (path string) {
		path = filepath.Join(t.TempDir(), "queue.db")
		data := bytes.Clone(intact)
		for _, page := range pages {
			clear(data[page*pageBytes:][:pageBytes])
		}
		noError(t, os.WriteFile(path, data, 0o600))
		if script != "" {
			db, err := sql.Open("sqlite3", "file:"+path)
			noError(t, err)
			noError(t, onlyError(db.Exec(script)), db.Close())
		}
		return path
	}
	run := func(t *testing.T, path string) salvaged {
		wantFault(t, "sqlite:"+path, queue.ErrCorrupt)
		before, err := os.ReadFile(path)
		noError(t, err)
		out := salvageURL(t, "sqlite:"+path)
		if after, err := os.ReadFile(path); err != nil || !bytes.Equal(before, after) {
			t.Errorf("the database has changed: %v", err)
		}
		return out
	}
	// leaves returns the leaf pages of one type on which text finds some IDs.
	leaves := func(pageType byte, text func(id string) string) (pages []int, ids [][]string) {
		for page := range len(intact) / pageBytes {
			data := intact[page*pageBytes:][:pageBytes]
			var found []string
			for i := range readyInMail {
				if data[0] == pageType && bytes.Contains(data, []byte(text(mailID(i)))) {
					found = append(found, mailID(i))
				}
			}
			// In an index, the sequence numbers 0 and 1 take no space between queue and ID.
			if len(found) > 2 {
				pages = append(pages, page)
				ids = append(ids, found)
			}
		}
		return pages, ids
	}

	t.Run("dropped index", func(t *testing.T) {
		run(t, damaged(t, "DROP INDEX holdfast_by_state")).want(t, nil, "holdfast_by_state")
	})
	t.Run("index page", func(t *testing.T) { run(t, damaged(t, "", stateIndex)).want(t, nil, "holdfast_by_state") })
	t.Run("header page", func(t *testing.T) { run(t, damaged(t, "", header)).want(t, nil, "holdfast_store") })
	t.Run("dropped header", func(t *testing.T) { run(t, damaged(t, "DROP TABLE holdfast_store")).want(t, nil, "holdfast_store") })
	t.Run("altered definition", func(t *testing.T) {
		run(t, damaged(t, "ALTER TABLE holdfast_store RENAME version TO versiom")).want(t, nil, "no such column")
	})
	t.Run("wrong counts", func(t *testing.T) { run(t, damaged(t, "UPDATE holdfast_queues SET ready = 3")).want(t, nil, "") })
	t.Run("unreadable row", func(t *testing.T) {
		out := run(t, damaged(t, "UPDATE holdfast_messages SET meta = '{' WHERE id = 'id007'"))
		out.want(t, []string{"id007"}, "slot mail id007", payloadOf("id007"), "holdfast_messages: slot mail id007")
	})
	t.Run("two pages of messages", func(t *testing.T) {
		pages, ids := leaves(10, func(id string) string { return "mail" + id })
		lost := slices.Concat(ids[1], ids[3])
		var payloads []string
		for _, id := range lost {
			payloads = append(payloads, payloadOf(id))
		}
		run(t, damaged(t, "", pages[1], pages[3])).want(t, lost, `"slot mail `+lost[0], payloads...)
	})
	t.Run("page of payloads", func(t *testing.T) {
		pages, ids := leaves(13, payloadOf)
		last := ids[2][0]
		out := run(t, damaged(t, "DELETE FROM holdfast_messages WHERE id = '"+last+"'", pages[1]))
		out.want(t, append(ids[1], last), "holdfast_payloads", `"`+ids[1][0]+`"`, payloadOf(last))
	})
	t.Run("truncated", func(t *testing.T) {
		path := damaged(t, "CREATE TABLE app AS SELECT zeroblob(10000)")
		noError(t, os.Truncate(path, int64(len(intact))))
		run(t, path).want(t, nil, "")
	})
	wantInUse(t, "sqlite:"+damaged(t, ""))
	if _, err := storeurl.OpenDamaged(t.Context(), "sqlite:"+damaged(t, "UPDATE holdfast_store SET version = 99"), nil); !errors.Is(err, queue.ErrVersion) {
		t.Errorf("got %v for a later version", err)
	}
}
