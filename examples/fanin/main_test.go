//go:build unix

package main

import (
	"os"
	"testing"

	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/examples/internal/exampletest"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }

func TestFile(t *testing.T)   { testFlow(t, t.TempDir()+"/store") }
func TestSQLite(t *testing.T) { testFlow(t, "sqlite:"+t.TempDir()+"/store.db") }
func TestValkey(t *testing.T) { testFlow(t, redistest.Start(t, redistest.Options{}).URL("fanin")) }

// testFlow starts as if a run had died after its enqueue. The next run must
// finish that flow, and the one after it must reuse the result.
func testFlow(t *testing.T, url string) {
	store, err := storeurl.Create(t.Context(), url, nil)
	exampletest.Check(t, err)
	defer store.Close()
	_, err = enqueue(t.Context(), store)
	exampletest.Check(t, err)
	for range 2 {
		if got, err := run(t.Context(), url); got != 78498 || err != nil {
			t.Fatalf("run = %d, %v, want 78498", got, err)
		}
	}
	if q := exampletest.Await(t, store, "parts", queue.QueueStatus.Complete); q.Counters.Completed != 10 {
		t.Errorf("completed %d parts, want 10", q.Counters.Completed)
	}
}
