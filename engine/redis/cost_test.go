package redis

import (
	"fmt"
	"maps"
	"regexp"
	"strconv"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

var commandCalls = regexp.MustCompile(`cmdstat_([a-z|]+):calls=(\d+)`)

// A command costs the server as much as about a hundred Lua operations. This test
// counts those whose number depends on the features that a message uses.
func TestCommandsPerServiceMessage(t *testing.T) {
	f, ctx := newFixture(t, startServer(t)), t.Context()
	send := func(n int) {
		c := put("q", fmt.Sprint(n))
		c.Message.Kind = "kind"
		c.Message.Unique = fmt.Sprint("key", n)
		c.Message.Group = "group"
		c.Message.Retention = time.Hour
		f.update(c)
		claimed, err := f.Claim(ctx, "q", queue.ClaimOptions{})
		f.is(err, nil)
		f.is(f.Ack(ctx, claimed.Deliveries[0].Receipt), nil)
	}
	send(0)
	f.do("CONFIG", "RESETSTAT")
	send(1)

	want := map[string]int{
		"hmget": 5, "hget": 4, "zrangebylex": 2, "hset": 4, "hdel": 1, "zadd": 3, "zrem": 3, "pubsub|shardnumsub": 1,
	}
	got := map[string]int{}
	for _, m := range commandCalls.FindAllStringSubmatch(fmt.Sprint(f.do("INFO", "commandstats")), -1) {
		if want[m[1]] > 0 {
			got[m[1]], _ = strconv.Atoi(m[2])
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("an enqueue, a claim and an ack ran %v, want %v", got, want)
	}
}

// A library keeps the slots that it has written, but uses one only while the server
// has the same bytes.
func TestCachedSlotIsNeverStale(t *testing.T) {
	f := newFixture(t, startServer(t))
	f.update(put("q", "a"))
	f.edit("slot q a", "r[1][12] = 'edited'")
	claimed, err := f.Claim(t.Context(), "q", queue.ClaimOptions{})
	f.is(err, nil)
	if got := claimed.Deliveries[0].Error; got != "edited" {
		t.Errorf("got the last error %q, want the one on the server", got)
	}
}
