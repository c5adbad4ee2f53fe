package faults

import (
	"context"
	"fmt"
	"testing"

	"example.com/holdfast/engine/redis"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/internal/enginetest/linearize"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

// The client reads the fake clock before it sends a script. The real clock is
// read inside the script.
func TestLinearizable(t *testing.T) {
	enginetest.Linearizable(t, twoHandles(t), enginetest.BetweenCalls, linearize.Search)
}

func TestDifferential(t *testing.T) { enginetest.Differential(t, twoHandles(t)) }

func TestDifferentialWithoutFunctions(t *testing.T) {
	testrun.NeedFull(t, "repeats TestDifferential")
	server := redistest.Start(t, redistest.Options{})
	server.Must(t, "ACL", "SETUSER", "default", "-fcall")
	enginetest.DifferentialSample(t, twoHandlesOn(server))
}

func TestExtremeArguments(t *testing.T) {
	testrun.NeedFull(t, "repeats the memory engine's test")
	enginetest.ExtremeArguments(t, twoHandles(t))
}

func twoHandles(t *testing.T) enginetest.Open {
	return twoHandlesOn(redistest.Start(t, redistest.Options{}))
}

func twoHandlesOn(server *redistest.Server) enginetest.Open {
	return func(t *testing.T, fake *history.Clock, seed uint64) (a, b queue.Store) {
		open := func() queue.Store {
			s, err := redis.OpenOrCreate(t.Context(), server.URL(fmt.Sprint(seed)), &redis.Options{Now: fake.Now})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := s.Verify(context.Background()); err != nil {
					t.Error(err)
				}
				s.Close()
			})
			return s
		}
		return open(), open()
	}
}
