//go:build unix

package faults

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
)

// A setting is a way to confirm changes, with the servers that it is meant for.
type setting struct {
	replicas int
	inMemory bool // no append-only file
}

var settings = []setting{{0, false}, {1, false}, {2, false}, {1, true}, {2, true}}

func (s setting) String() string {
	if s.inMemory {
		return fmt.Sprintf("replicas=%d&confirm=memory", s.replicas)
	}
	return fmt.Sprintf("replicas=%d", s.replicas)
}

// options returns servers that fail over only when told to.
func (s setting) options() redistest.Options {
	o := redistest.Options{DownAfter: time.Hour}
	if s.inMemory {
		o.Config = []string{"appendonly no"}
	}
	return o
}

func (s setting) url(g *redistest.Group) string {
	url := strings.Replace(g.URL("jobs"), "replicas=2", s.String(), 1)
	if s.inMemory {
		url += "&accept_data_loss=true"
	}
	return url
}

// awaitReplicas waits until one node is the primary and the others are in sync
// with it, and returns the primary.
func awaitReplicas(t *testing.T, g *redistest.Group) (primary *redistest.Server) {
	t.Helper()
	redistest.Await(t, "a primary with all its replicas", func() bool {
		i := slices.IndexFunc(g.Nodes, func(s *redistest.Server) bool {
			return s.Info("role") == "master" && strings.Count(s.Info("slave0")+s.Info("slave1"), "state=online") == 2
		})
		if i < 0 {
			return false
		}
		primary = g.Nodes[i]
		return !slices.ContainsFunc(g.Others(primary), func(s *redistest.Server) bool {
			return s.Info("master_link_status") != "up" || s.Info("aof_rewrite_in_progress") != "0"
		})
	})
	return primary
}

// awaitSuccessor waits until the Sentinels name a primary other than old.
func awaitSuccessor(t *testing.T, old *redistest.Server, sentinels []*redistest.Server) {
	t.Helper()
	for _, s := range sentinels {
		redistest.Await(t, "Sentinel to name a new primary", func() bool {
			return !strings.Contains(s.Info("master0"), "address="+old.Addr+",")
		})
	}
}

// askForFailover repeats SENTINEL FAILOVER until the primary has changed.
// Sentinel refuses or abandons it while it has not heard from a replica lately.
func askForFailover(t *testing.T, g *redistest.Group, old *redistest.Server, mode ...string) {
	t.Helper()
	leader := g.Voters[0]
	redistest.Await(t, "the failover", func() bool {
		state := leader.Must(t, "SENTINEL", "MASTER", "main").(map[string]any)
		if fmt.Sprint(state["ip"], ":", state["port"]) != old.Addr {
			return true
		}
		if !strings.Contains(state["flags"].(string), "failover_in_progress") {
			_, _ = leader.Do(append([]string{"SENTINEL", "FAILOVER", "main"}, mode...)...)
		}
		return false
	})
	awaitSuccessor(t, old, g.Voters)
}

// A handover makes another node the primary without losing a change.
type handover func(t *testing.T, g *redistest.Group, old *redistest.Server)

func coordinated(t *testing.T, g *redistest.Group, old *redistest.Server) {
	if old.Info("valkey_version") < "9" {
		t.Skip("a coordinated failover needs Valkey 9")
	}
	g.SetSentinels(t, "failover-timeout", "30000") // it also limits the pause of writes
	askForFailover(t, g, old, "COORDINATED")
}

// byShutdown relies on the primary, which lets its replicas catch up before it exits.
func byShutdown(t *testing.T, g *redistest.Group, old *redistest.Server) {
	old.Shutdown(t)
	g.SetSentinels(t, "down-after-milliseconds", "2000")
	awaitSuccessor(t, old, g.Voters)
	g.SetSentinels(t, "down-after-milliseconds", "3600000")
	rest := redistest.Group{Nodes: g.Others(old)}
	rest.Primary(t)
	must(t, old.Restart())
}

func byClusterFailover(t *testing.T, g *redistest.Group, old *redistest.Server) {
	g.ClusterFailover(t, g.Others(old)[0])
}

// restartAll follows the rolling restart of docs/reference/redis-maintenance.md.
func (l *load) restartAll(g *redistest.Group, handOver handover) {
	restart := func(s *redistest.Server) {
		s.Shutdown(l.t)
		must(l.t, s.Restart())
		awaitReplicas(l.t, g)
		l.awaitProgress()
	}
	old := awaitReplicas(l.t, g)
	for _, replica := range g.Others(old) {
		restart(replica)
	}
	handOver(l.t, g, old)
	if awaitReplicas(l.t, g) == old {
		l.t.Fatal("the primary has not changed")
	}
	l.awaitProgress()
	restart(old)
	for _, voter := range g.Voters {
		restart(voter)
	}
}

func TestReplicatedRollingRestart(t *testing.T) {
	t.Parallel()
	for _, way := range []struct {
		name     string
		start    func(testing.TB, redistest.Options) *redistest.Group
		handOver handover
	}{
		{"coordinated", redistest.StartSentinel, coordinated},
		{"shutdown", redistest.StartSentinel, byShutdown},
		{"cluster", redistest.StartCluster, byClusterFailover},
	} {
		for _, s := range settings {
			if !testrun.Exhaustive() && (way.name != "coordinated" || s != setting{replicas: 1}) {
				continue
			}
			t.Run(fmt.Sprint(way.name, ",", s), func(t *testing.T) {
				needGroup(t)
				g := way.start(t, s.options())
				l := startLoad(t, s.url(g))
				l.restartAll(g, way.handOver)
				wantNone(t, l.finish())
			})
		}
	}
}
