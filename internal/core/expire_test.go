package core

import (
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// Within one boot, the boot clock tells whether a message is really late.
func TestExpiryByTheBootClock(t *testing.T) {
	const year = 365 * 24 * time.Hour
	for name, c := range map[string]struct {
		wall, boot time.Duration
		bootID     string
		failed     uint64
	}{
		"both clocks agree":           {time.Hour, time.Hour, "boot1", 0},
		"they agree after a year":     {year, year, "boot1", 0},
		"they differ by a tolerance":  {time.Hour, time.Hour - duration(clockTolerance), "boot1", 0},
		"the wall clock has jumped":   {time.Hour, 0, "boot1", 1},
		"another boot proves nothing": {time.Hour, 0, "boot2", 0},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			must(f.Enqueue(ctx, "q", queue.Message{ID: "a", Payload: []byte("1"), TTL: time.Hour}))
			f.tx.Now = Instant{f.tx.Now.Wall.Add(c.wall), c.bootID, f.tx.Now.Boot + c.boot}
			f.equal(len(must(f.Claim(ctx, "q", queue.ClaimOptions{})).Deliveries), 0)
			f.equal(f.status().Failed, c.failed)
			f.equal(f.status().Counters.Expired, 1-c.failed)
		})
	}
}

func TestWaitOutcomeRepeatsAFailedSweep(t *testing.T) {
	f := newFixture(t)
	m := message("a", "", 0)
	m.TTL = time.Second
	ref := must(f.Enqueue(ctx, "q", m)).Ref()
	waited := 0
	s := NewStore(steppingBackend{f, func() {
		if waited == 0 {
			f.failWrite = 1
		}
		if waited > 60 {
			t.Fatal("the message has not expired")
		}
		waited++
		f.advance(time.Second)
	}}, 0, 0)
	f.equal(must(s.WaitOutcome(ctx, ref)).State, queue.Expired)
	f.equal(waited, 1+sweepRetry/1000)
}
