//go:build linux

package main

import (
	"log"
	"os"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
)

func TestMain(m *testing.M) {
	url := os.Getenv(childEnv)
	if url == "" {
		os.Exit(m.Run())
	}
	if err := runChild(url); err != nil {
		log.Fatal(err)
	}
}

func TestEveryFleetHandlesItsMessages(t *testing.T) {
	if _, err := redistest.Binary(); err != nil {
		testrun.Skip(t, err.Error())
	}
	c := config{dir: t.TempDir(), idle: 20 * time.Millisecond, messages: 2, interval: time.Millisecond}
	fleets, err := c.run(t.Context(), []int{2}, []int{2})
	if err != nil || len(fleets) != 4 {
		t.Fatalf("got %d fleets, %v; want 4", len(fleets), err)
	}
	for _, f := range fleets {
		if f.total.cpu <= 0 || f.server && f.total.scripts < 2 {
			t.Errorf("%s used %+v for its messages", f.name, f.total)
		}
		if !f.server && f.latency <= 0 {
			t.Errorf("%s has the latency %v", f.name, f.latency)
		}
	}
}
