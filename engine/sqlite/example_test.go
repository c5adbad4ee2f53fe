package sqlite_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"path/filepath"

	_ "github.com/ncruces/go-sqlite3/driver" // or another SQLite driver

	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/queue"
)

// A user and their welcome mail are stored together or not at all.
func ExampleStore_EnqueueTx() {
	check := func(err error) {
		if err != nil {
			log.Panic(err)
		}
	}
	dir, err := os.MkdirTemp("", "example")
	check(err)
	defer os.RemoveAll(dir)
	ctx, path := context.Background(), filepath.Join(dir, "app.db")

	db, err := sql.Open("sqlite3", "file:"+path+"?_pragma=busy_timeout(10000)&_pragma=synchronous(full)")
	check(err)
	defer db.Close()
	store, err := sqlite.OpenOrCreate(ctx, db, nil)
	check(err)
	defer store.Close()
	_, err = db.ExecContext(ctx, "CREATE TABLE users (name TEXT)")
	check(err)

	tx, err := db.BeginTx(ctx, nil)
	check(err)
	defer tx.Rollback()
	_, err = tx.ExecContext(ctx, "INSERT INTO users VALUES ('ada')")
	check(err)
	type Mail struct {
		Welcome string `json:"welcome"`
	}
	mail := queue.New[Mail](store, "mail")
	_, err = store.EnqueueTx(ctx, tx, mail.Change(Mail{Welcome: "ada"}, queue.EnqueueOptions{}))
	check(err)
	check(tx.Commit())

	claimed, err := store.Claim(ctx, "mail", queue.ClaimOptions{})
	check(err)
	fmt.Printf("%s\n", claimed.Deliveries[0].Payload)
	// Output: {"welcome":"ada"}
}
