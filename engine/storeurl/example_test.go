//go:build unix

package storeurl_test

import (
	"context"
	"fmt"
	"log"
	"os"

	_ "github.com/ncruces/go-sqlite3/driver" // for sqlite:PATH

	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/queue"
)

// The same code runs on every engine. A real program would read the URL from
// its configuration.
func Example() {
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	ctx := context.Background()
	for _, url := range []string{dir + "/queue", "sqlite:" + dir + "/queue.db"} {
		store, err := storeurl.OpenOrCreate(ctx, url, nil)
		if err != nil {
			log.Fatalf("opening %s: %v", storeurl.Redact(url), err)
		}
		defer store.Close()
		done, err := queue.New[string](store, "mail").Enqueue(ctx, "hello", queue.EnqueueOptions{ID: "m1"})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%T accepted %s\n", store, done.ID)
	}
	// Output:
	// *holdfast.Store accepted m1
	// *sqlite.Store accepted m1
}

func ExampleRedact() {
	fmt.Println(storeurl.Redact("rediss://app:hunter2@db.example.com?store=mail"))
	// Output: rediss://xxxxx@db.example.com?store=mail
}
