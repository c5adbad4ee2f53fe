//go:build unix

package faults

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/engine/redis"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

// isolate cuts the primary off from its replicas and lets the clients write to
// it. On loopback the replicas would otherwise never be behind.
func (l *load) isolate(primary *redistest.Server) {
	primary.Must(l.t, "ACL", "SETUSER", "default", "-psync", "-sync")
	primary.Must(l.t, "CLIENT", "KILL", "TYPE", "replica")
	accepted, failed := l.count(enqueued), l.count(outage)
	redistest.Await(l.t, "writes", func() bool { return l.count(enqueued) > accepted+100 || l.count(outage) > failed+2 })
}

// crash kills a primary that is ahead, and restarts it once it has been replaced.
func (l *load) crash(g *redistest.Group) {
	old := g.Primary(l.t)
	l.isolate(old)
	old.Kill()
	g.Primary(l.t)
	must(l.t, old.Restart())
	redistest.Await(l.t, "the ACL change", func() bool { // Sentinel disconnects clients
		_, err := old.Do("ACL", "SETUSER", "default", "+@all")
		return err == nil
	})
}

// freeze stops the primary until it has been replaced. It then runs the requests
// that are waiting in its sockets, unaware of the failover.
func (l *load) freeze(g *redistest.Group) {
	old := g.Primary(l.t)
	thaw := old.Freeze(l.t)
	rest := redistest.Group{Nodes: g.Others(old)}
	rest.Primary(l.t)
	thaw()
}

func needGroup(t *testing.T) {
	testrun.NeedFull(t, "starts five or six servers")
	if testing.Short() || testrun.RaceDetector() && !testrun.Exhaustive() {
		t.Skip("starts five or six servers")
	}
	t.Parallel()
}

func startGroup(t *testing.T, topology string) *redistest.Group {
	needGroup(t)
	if topology == "cluster" {
		return redistest.StartCluster(t, secure(t))
	}
	return redistest.StartSentinel(t, secure(t))
}

func TestReplicatedFailover(t *testing.T) {
	t.Parallel()
	for _, topology := range []string{"sentinel", "cluster"} {
		t.Run(topology, func(t *testing.T) {
			g := startGroup(t, topology)
			l := startLoad(t, restricted(g))
			_, err := redis.Open(t.Context(), strings.Replace(restricted(g), "&replicas=2", "", 1), nil)
			if !errors.Is(err, queue.ErrUnsafe) {
				t.Errorf("Open without replicas=N: got %v, want ErrUnsafe", err)
			}
			turns := []func(*redistest.Group){l.crash, l.freeze}
			l.survive(func() {
				turns[0](g)
				slices.Reverse(turns)
			})
		})
	}
}

func TestReplicatedFailoverWithoutConfirmationLosesMessages(t *testing.T) {
	if !testrun.Exhaustive() {
		t.Skip("a demonstration for make evidence")
	}
	g := startGroup(t, "sentinel")
	l := startLoad(t, strings.Replace(restricted(g), "replicas=2", "replicas=0", 1))
	l.crash(g)
	l.wantLoss()
}

func TestReplicatedSlotMigration(t *testing.T) {
	g := startGroup(t, "cluster")
	for _, s := range g.Nodes {
		s.Must(t, "CONFIG", "SET", "cluster-replica-no-failover", "yes")
	}
	l := startLoad(t, strings.Replace(restricted(g), "replicas=2", "replicas=0", 1))
	from, to := g.Primary(t), g.Voters[0]
	slot := fmt.Sprint(from.Must(t, "CLUSTER", "KEYSLOT", "jobs"))
	id := func(s *redistest.Server) string { return s.Must(t, "CLUSTER", "MYID").(string) }
	l.survive(func() {
		to.Must(t, "CLUSTER", "SETSLOT", slot, "IMPORTING", id(from))
		from.Must(t, "CLUSTER", "SETSLOT", slot, "MIGRATING", id(to))
		host, port, _ := strings.Cut(to.Addr, ":")
		keys := from.Must(t, "CLUSTER", "GETKEYSINSLOT", slot, "10000").([]any)
		for i, key := range keys {
			from.Must(t, "MIGRATE", host, port, key.(string), "0", "60000", "AUTH", "admin")
			if i == len(keys)/2 || i == len(keys)-1 {
				l.await(3, outage) // first TRYAGAIN, then ASK
			}
		}
		to.Must(t, "CLUSTER", "SETSLOT", slot, "NODE", id(to))
		from.Must(t, "CLUSTER", "SETSLOT", slot, "NODE", id(to))
		if to.Info("valkey_version") < "9" {
			from, to = to, from
			return
		}
		// Move it back by Valkey's atomic migration, which serves clients meanwhile.
		l.awaitProgress()
		to.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", id(from))
		redistest.Await(t, "the migration", func() bool { return to.Must(t, "CLUSTER", "COUNTKEYSINSLOT", slot) == int64(0) })
	})
}
