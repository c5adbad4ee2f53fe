//go:build unix

package conn

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

// noFailover keeps a slow machine from causing one.
var noFailover = redistest.Options{DownAfter: time.Hour}

// openPatiently opens with a timeout so long that the test fails if the client
// waits for any silent server.
func openPatiently(t *testing.T, url string) *Conn {
	t.Helper()
	config, err := ParseURL(url + "&timeout=1h")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c, err := Open(ctx, config)
	if err != nil || ctx.Err() != nil {
		t.Fatal(err, ctx.Err())
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func TestReplicatedSilentSentinels(t *testing.T) {
	t.Parallel()
	g := redistest.StartSentinel(t, noFailover)
	for i, s := range g.Voters[:2] {
		s.Freeze(t)
		mustAdd(t, openPatiently(t, g.URL("s")), 1, int64(i+1))
	}
	g.Voters[2].Freeze(t)
	_, err := tryOpen(t, g.URL("s")+"&timeout=2s")
	wantError(t, err, queue.ErrUnavailable, "no Sentinel names the primary")
	if strings.Contains(err.Error(), "TLS") {
		t.Errorf("the error blames TLS: %v", err)
	}
}

func TestReplicatedSilentClusterNode(t *testing.T) {
	t.Parallel()
	g := redistest.StartCluster(t, noFailover)
	g.Voters[0].Freeze(t)
	mustAdd(t, openPatiently(t, g.URL("s")), 1, 1)
}

func TestReplicatedWithoutSentinels(t *testing.T) {
	t.Parallel()
	g := redistest.StartSentinel(t, noFailover)
	for _, s := range g.Voters {
		s.Must(t, "ACL", "SETUSER", "u", "on", ">p", "+sentinel|get-master-addr-by-name")
	}
	covered := open(t, g.URL("all"))
	others := map[string]*Conn{
		"replicas=1":       open(t, strings.Replace(g.URL("one"), "replicas=2", "replicas=1", 1)),
		"replicas=0":       open(t, strings.Replace(g.URL("none"), "replicas=2", "replicas=0", 1)),
		"unknown replicas": open(t, strings.Replace(g.URL("acl"), "sentinel_password=", "sentinel_username=u&sentinel_password=p", 1)),
	}
	kept := covered.current.Load()
	for _, s := range g.Voters {
		s.Kill()
	}
	for name, c := range others {
		redistest.Await(t, name+" to stop", func() bool { return c.current.Load().ctx.Err() != nil })
		wantError(t, failToAdd(t, c, 10), queue.ErrUnavailable, "")
	}
	redistest.Await(t, "the Sentinels to be missed", func() bool { return covered.sentinels.unconfirmed() != nil })
	mustAdd(t, covered, 1, 2)
	if covered.current.Load() != kept {
		t.Error("the connection was replaced")
	}
	g.Nodes[0].Must(t, "CLIENT", "KILL", "TYPE", "normal")
	mustAdd(t, covered, 1, 3)

	// A failover that the client cannot hear of.
	g.Nodes[1].Must(t, "REPLICAOF", "NO", "ONE")
	covered.current.Load().timeout = 300 * time.Millisecond
	wantError(t, failToAdd(t, covered, 10), queue.ErrUncertain, "")

	if err := g.Voters[1].Restart(); err != nil {
		t.Fatal(err)
	}
	mustAdd(t, others["replicas=0"], 1, 2)
}

// The old primary keeps serving, and the new one has other settings.
func TestReplicatedClientFollowsSentinel(t *testing.T) {
	t.Parallel()
	g := redistest.StartSentinel(t, noFailover)
	g.Voters[0].Kill()
	g.Voters[1].Kill()
	last := g.Voters[2]
	last.Must(t, "ACL", "SETUSER", "u", "on", ">p", "+sentinel|get-master-addr-by-name")
	c := open(t, strings.Replace(g.URL("s"), "sentinel_password=", "sentinel_username=u&sentinel_password=p", 1))

	host, port, _ := net.SplitHostPort(redistest.Start(t, redistest.Options{Config: []string{"appendfsync no"}}).Addr)
	last.Must(t, "SENTINEL", "REMOVE", "main")
	last.Must(t, "SENTINEL", "MONITOR", "main", host, port, "2")
	redistest.Await(t, "the client to refuse the new primary", func() bool {
		_, err := c.Read(t.Context(), add(c, 0))
		return errors.Is(err, queue.ErrUnsafe)
	})
}
