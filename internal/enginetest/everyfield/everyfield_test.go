package everyfield

import (
	"reflect"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/enginetest/history"
	"example.com/holdfast/queue"
)

// errorCounter counts calls of Errorf instead of failing the test.
type errorCounter struct {
	testing.TB
	errors int
}

func (c *errorCounter) Errorf(string, ...any) { c.errors++ }

func TestCheckDetectsEachLostField(t *testing.T) {
	for _, f := range Fields() {
		if f.Name == "ID" || f.Name == "Payload" || f.Name == "IfExists" {
			continue // the first two are required, and the last is not stored
		}
		t.Run(f.Name, func(t *testing.T) {
			clock := history.NewClock()
			s := memory.New(&memory.Options{Now: clock.Now})
			defer s.Close()
			want := Messages(t, clock.Now())["Delay"]
			if f.Type == reflect.TypeFor[time.Time]() {
				want = Messages(t, clock.Now())["NotBefore"]
			}
			stored := want
			reflect.ValueOf(&stored).Elem().FieldByIndex(f.Index).SetZero()
			if stored.Unique == "" {
				stored.UniqueFor = 0
			}
			stored.IfExists = queue.Refuse
			if _, err := s.Enqueue(t.Context(), "mail", stored); err != nil {
				t.Fatal(err)
			}
			counter := &errorCounter{TB: t}
			Check(counter, s, "mail", want, func(d time.Duration) { clock.Advance(d) })
			if counter.errors == 0 {
				t.Error("not detected")
			}
		})
	}
}
