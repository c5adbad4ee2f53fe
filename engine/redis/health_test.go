//go:build unix

package redis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

// health returns findings such as "outage unavailable", and their texts.
func (f *fixture) health() (findings []string, text string) {
	f.t.Helper()
	h, err := f.Health(f.t.Context(), queue.HealthOptions{})
	f.is(err, nil)
	for _, finding := range h.Findings {
		findings = append(findings, fmt.Sprint(finding.Severity, " ", finding.Code))
		text += finding.Detail + "\n" + finding.Remedy + "\n"
	}
	return findings, text
}

func (f *fixture) wantHealth(mention string, want ...string) {
	f.t.Helper()
	if got, text := f.health(); !slices.Equal(got, want) || !strings.Contains(text, mention) {
		f.t.Fatalf("got %q, want %q and a mention of %q:\n%s", got, want, mention, text)
	}
}

func (f *fixture) awaitHealth(want ...string) {
	f.t.Helper()
	redistest.Await(f.t, fmt.Sprintf("the findings %q", want), func() bool {
		got, _ := f.health()
		return slices.Equal(got, want)
	})
}

func TestReplicatedHealth(t *testing.T) {
	t.Parallel()
	f := &fixture{t: t, server: redistest.Start(t, redistest.Options{})}
	replica := f.server.StartReplicas(t, 1)[0]
	var err error
	f.Store, err = Create(t.Context(), f.server.URL("s")+"&replicas=1&timeout=2m", nil)
	f.is(err, nil)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer f.Close()
	unchanged := f.noWrites()
	f.awaitHealth()
	unchanged()

	// The handle's own connection is blocked in WAIT meanwhile.
	f.is(syscall.Kill(replica.PID(), syscall.SIGSTOP), nil)
	writer.Go(func() { _, _ = f.Update(context.Background(), put("q", "a")) }) // its outcome does not matter
	f.awaitHealth("outage too_few_replicas")
	f.wantHealth("has 1 connected, of which 0", "outage too_few_replicas")
	f.is(syscall.Kill(replica.PID(), syscall.SIGCONT), nil)
	writer.Wait()
	f.awaitHealth()

	replica.Kill()
	defer f.noWrites()()
	f.awaitHealth("outage too_few_replicas")
}

// INFO on the primary shows these replicas as healthy.
func TestReplicatedHealthOfReplicaThatBlocksChanges(t *testing.T) {
	testrun.NeedFull(t, "starts several servers")
	t.Parallel()
	for name, c := range map[string]struct{ fault, remedy []string }{
		"no append-only file": {[]string{"CONFIG", "SET", "appendonly", "no"}, []string{"CONFIG", "SET", "appendonly", "yes"}},
		"paused":              {[]string{"CLIENT", "PAUSE", "600000", "WRITE"}, []string{"CLIENT", "UNPAUSE"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := &fixture{t: t, server: redistest.Start(t, redistest.Options{})}
			replica := f.server.StartReplicas(t, 1)[0]
			var err error
			f.Store, err = Create(t.Context(), f.server.URL("s")+"&replicas=1&timeout=2m", nil)
			f.is(err, nil)
			defer f.Close()
			unchanged := f.noWrites()
			replica.Must(t, c.fault...)
			f.awaitHealth("outage too_few_replicas")
			replica.Must(t, c.remedy...)
			f.awaitHealth()
			unchanged()
			f.update(put("q", "a"))
		})
	}
}

func TestReplicatedHealthInCluster(t *testing.T) {
	testrun.NeedFull(t, "starts several servers")
	t.Parallel()
	g := redistest.StartCluster(t, redistest.Options{})
	f := &fixture{t: t, server: g.Nodes[0]}
	var err error
	f.Store, err = Create(t.Context(), g.URL("s")+"&timeout=2m", nil)
	f.is(err, nil)
	defer f.Close()
	f.awaitHealth()
	g.Nodes[1].Must(t, "CONFIG", "SET", "appendonly", "no")
	f.awaitHealth("outage too_few_replicas")
}

func TestHealthOfUserWhoCannotWrite(t *testing.T) {
	f := newFixture(t, startServer(t))
	f.do("ACL", "SETUSER", "default", "-@write")
	f.wantHealth("add +set +hset +hdel +zadd +zrem to", "warning write_denied")
	f.do("ACL", "SETUSER", "default", "+set", "+hset", "+hdel", "+zadd")
	f.wantHealth("add +zrem to", "warning write_denied")
	f.do("ACL", "SETUSER", "default", "+zrem")
	f.wantHealth("")
	f.is(f.Ack(t.Context(), f.lease("a")), nil)
	f.do("ACL", "SETUSER", "default", "+@all")
}

// The health command reports this error of Open when its own time is up.
func TestDeadlineNamesTheServersReply(t *testing.T) {
	t.Parallel()
	f := newFixture(t, startServer(t))
	defer f.server.Kill()
	defer f.Close()
	f.do("CONFIG", "SET", "busy-reply-threshold", "1")
	go f.server.Do("EVAL", "while true do end", "0") // ends with the server
	redistest.Await(t, "an error that names BUSY", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		_, err := f.Status(ctx, queue.StatusOptions{})
		return errors.Is(err, context.DeadlineExceeded) && strings.Contains(err.Error(), "BUSY")
	})
}

func TestReplicatedHealthWarnsIfNoReplicaIsRequired(t *testing.T) {
	t.Parallel()
	f := newFixture(t, redistest.Start(t, redistest.Options{}))
	f.wantHealth("")
	f.server.StartReplicas(t, 1)
	f.wantHealth("replicas=1", "warning async_replicas")
}

// The first health check, which has to connect, comes after the Sentinels' end.
func TestReplicatedHealthWithoutSentinels(t *testing.T) {
	testrun.NeedFull(t, "starts several servers")
	t.Parallel()
	g := redistest.StartSentinel(t, redistest.Options{DownAfter: time.Hour})
	f := &fixture{t: t, server: g.Nodes[0]}
	var err error
	f.Store, err = Create(t.Context(), g.URL("s")+"&timeout=2m", nil)
	f.is(err, nil)
	defer f.Close()
	for _, s := range g.Voters {
		s.Kill()
	}
	f.awaitHealth("warning no_sentinel")
	f.is(g.Voters[2].Restart(), nil)
	f.awaitHealth()
}

func TestHealthOfServerSettings(t *testing.T) {
	f := newFixture(t, startServer(t))
	f.update(queue.EnqueueChange{Queue: "big", Message: queue.Message{Payload: []byte(`"` + strings.Repeat("x", 8<<20) + `"`)}})
	defer f.noWrites()()
	f.wantHealth("")
	clients := f.server.Info("total_connections_received")
	f.wantHealth("")
	if before, _ := strconv.Atoi(clients); f.server.Info("total_connections_received") != strconv.Itoa(before+1) {
		t.Error("Health connected again")
	}

	f.do("CONFIG", "SET", "min-replicas-to-write", "1")
	f.wantHealth("min-replicas-to-write", "outage too_few_replicas")
	f.do("CONFIG", "SET", "min-replicas-to-write", "0")

	redistest.Await(t, "a warning about memory", func() bool { // the server frees buffers in the background
		used, _ := strconv.Atoi(f.server.Info("used_memory"))
		other, _ := strconv.Atoi(f.server.Info("mem_not_counted_for_evict"))
		f.do("CONFIG", "SET", "maxmemory", strconv.Itoa((used-other)*105/100))
		got, _ := f.health()
		return slices.Equal(got, []string{"warning low_space"})
	})
	f.do("CONFIG", "SET", "maxmemory", "1")
	f.wantHealth("8.0 MiB in queue big", "problem low_space")
	f.do("ACL", "SETUSER", "default", "-info")
	f.wantHealth("maxmemory", "problem low_space")
	f.do("CONFIG", "SET", "maxmemory", "0")
	f.wantHealth("")
	f.do("ACL", "SETUSER", "default", "+info")
}

// Other calls of the fixture would retry for two minutes.
func TestHealthOfUnusableServer(t *testing.T) {
	testrun.NeedFull(t, "waits for several servers to time out")
	t.Parallel()
	for name, c := range map[string]struct {
		mention string
		fault   func(*fixture)
	}{
		"killed":  {"refused", func(f *fixture) { f.server.Kill() }},
		"stopped": {"", func(f *fixture) { f.is(syscall.Kill(f.server.PID(), syscall.SIGSTOP), nil) }},
		"replica": {"is a replica", func(f *fixture) { f.do("REPLICAOF", "127.0.0.1", "1") }},
		"paused":  {"answers reads", func(f *fixture) { f.do("CLIENT", "PAUSE", "600000", "WRITE") }},
		"busy": {"BUSY", func(f *fixture) {
			f.do("CONFIG", "SET", "busy-reply-threshold", "1")
			go f.server.Do("EVAL", "while true do end", "0") // ends with the server
			redistest.Await(f.t, "BUSY", func() bool { return errOf(f.server.Do("PING")) != nil })
		}},
		"disk error": {"MISCONF", func(f *fixture) {
			dir := f.do("CONFIG", "GET", "dir").(map[string]any)["dir"].(string)
			f.is(os.MkdirAll(filepath.Join(dir, "dump.rdb", "in-the-way"), 0o700), nil)
			f.do("CONFIG", "SET", "save", "3600 1")
			f.do("BGSAVE", "SCHEDULE")
			redistest.Await(f.t, "the save to fail", func() bool { return f.server.Info("rdb_last_bgsave_status") == "err" })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, startServer(t))
			defer f.server.Kill()
			f.wantHealth("")
			c.fault(f)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			h, err := f.Health(ctx, queue.HealthOptions{})
			f.is(err, nil)
			if len(h.Findings) != 1 || h.Findings[0].Code != queue.FindingUnavailable || !strings.Contains(h.Findings[0].Detail, c.mention) {
				t.Errorf("got %+v", h)
			}
			f.Close()
			f.is(errOf(f.Health(ctx, queue.HealthOptions{})), queue.ErrClosed)
		})
	}
}
