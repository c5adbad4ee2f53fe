package memory_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
)

// A consumer converts a payload of an earlier layout once. Later attempts get the
// converted one. Migrate is the same on every engine.
func ExampleStore_Migrate() {
	ctx := context.Background()
	store := memory.New(nil)
	defer store.Close()
	if _, err := store.Enqueue(ctx, "mail", queue.Message{ID: "welcome", Payload: []byte(`{"to":"ann"}`)}); err != nil {
		log.Fatal(err)
	}

	toList := func(payload []byte) ([]byte, error) {
		var old struct{ To string }
		if err := json.Unmarshal(payload, &old); err != nil {
			return nil, err
		}
		if old.To == "" {
			return nil, nil // it is current, so nothing is written
		}
		return json.Marshal(map[string][]string{"recipients": {old.To}})
	}

	for range 2 {
		d, err := store.Load(ctx, "mail", "welcome", queue.LoadOptions{})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("attempt %d: %s\n", d.Attempt(), d.Payload)
		if err := store.Migrate(ctx, d.Receipt, toList); err != nil {
			log.Fatal(err)
		}
		if err := store.Release(ctx, d.Receipt, queue.ReleaseOptions{}); err != nil {
			log.Fatal(err)
		}
	}
	// Output:
	// attempt 1: {"to":"ann"}
	// attempt 2: {"recipients":["ann"]}
}
