package redistest

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
)

// A Group is a primary and two replicas with automatic failover.
type Group struct {
	Nodes []*Server // the first starts as the primary

	// Voters decide on a failover: three Sentinels, or two further cluster
	// primaries that serve one slot each.
	Voters []*Server
}

// startNodes starts n servers with further configuration lines.
func startNodes(t testing.TB, n int, o Options, config ...string) (nodes []*Server) {
	t.Helper()
	o.Config = append(config, o.Config...)
	for range n {
		nodes = append(nodes, Start(t, o))
		o = o.onNextHost()
	}
	return nodes
}

func (o Options) onNextHost() Options {
	if len(o.Hosts) > 0 {
		o.Hosts = o.Hosts[1:]
	}
	return o
}

func (s *Server) requireWaitAOF(t testing.TB) {
	t.Helper()
	if strings.HasPrefix(s.Info("redis_version"), "7.0.") {
		testrun.Skip(t, "replication tests need Valkey or Redis 7.2; set "+Env)
	}
}

// StartReplicas starts n replicas of s and waits until they are in sync.
func (s *Server) StartReplicas(t testing.TB, n int) []*Server {
	t.Helper()
	if s.Info("aof_enabled") == "1" {
		s.requireWaitAOF(t)
	}
	replicas := startNodes(t, n, s.options.onNextHost(), "replicaof "+s.ip+" "+s.port)
	awaitSync(t, replicas)
	return replicas
}

func awaitSync(t testing.TB, replicas []*Server) {
	t.Helper()
	for _, r := range replicas {
		Await(t, "replication", func() bool {
			return r.Info("master_link_status") == "up" && r.Info("aof_rewrite_in_progress") == "0"
		})
	}
}

func (s *Server) awaitReply(t testing.TB, text string, count int, command ...string) {
	t.Helper()
	Await(t, fmt.Sprintf("%d of %q in %q", count, text, command), func() bool {
		return strings.Count(fmt.Sprint(s.Must(t, command...)), text) == count
	})
}

// StartSentinel starts a group that Sentinel monitors under the name "main".
func StartSentinel(t testing.TB, o Options) *Group {
	t.Helper()
	primary := Start(t, o)
	g := &Group{Nodes: append([]*Server{primary}, primary.StartReplicas(t, 2)...)}
	o.sentinel = true
	o.Hosts = o.Hosts[min(len(g.Nodes), len(o.Hosts)):]
	o.Config = nil
	if o.Password != "" {
		o.Config = []string{fmt.Sprintf("sentinel auth-pass main %q", o.Password)}
	}
	g.Voters = startNodes(t, 3, o, "sentinel monitor main "+primary.ip+" "+primary.port+" 2",
		fmt.Sprint("sentinel down-after-milliseconds main ", cmp.Or(o.DownAfter, time.Second).Milliseconds()),
		"sentinel failover-timeout main 3000", "sentinel parallel-syncs main 2")
	for _, s := range g.Voters {
		s.Must(t, "SENTINEL", "DEBUG", "INFO-PERIOD", "300", "PUBLISH-PERIOD", "200", "ASK-PERIOD", "200", "TILT-PERIOD", "1000")
	}
	for _, s := range g.Voters {
		s.awaitReply(t, "slaves=2,sentinels=3", 1, "INFO")
	}
	return g
}

// StartCluster starts a Redis Cluster of five servers. A primary with two
// replicas holds nearly all hash slots. Two more primaries hold one slot each,
// which lets them vote in a failover.
func StartCluster(t testing.TB, o Options) *Group {
	t.Helper()
	o.cluster = true
	all := startNodes(t, 5, o, "cluster-node-timeout 1500", "cluster-replica-validity-factor 0",
		"cluster-allow-replica-migration no", "repl-ping-replica-period 1")
	g := &Group{Nodes: all[:3:3], Voters: all[3:]}
	primary := all[0]
	primary.requireWaitAOF(t)
	primary.Must(t, "CLUSTER", "ADDSLOTSRANGE", "2", "16383")
	for slot, s := range g.Voters {
		s.Must(t, "CLUSTER", "ADDSLOTS", fmt.Sprint(slot))
	}
	for i, s := range all {
		s.Must(t, "CLUSTER", "SET-CONFIG-EPOCH", fmt.Sprint(i+1))
		for _, other := range all[:i] {
			s.Must(t, "CLUSTER", "MEET", "127.0.0.1", other.port, other.busPort)
		}
	}
	id := primary.Must(t, "CLUSTER", "MYID").(string)
	for _, s := range g.Nodes[1:] {
		Await(t, "the replica to meet its primary", func() bool {
			_, err := s.Do("CLUSTER", "REPLICATE", id)
			return err == nil
		})
	}
	awaitSync(t, g.Nodes[1:])
	for _, s := range all {
		s.awaitReply(t, "slave "+id, 2, "CLUSTER", "NODES")
		s.awaitReply(t, "cluster_state:ok", 1, "CLUSTER", "INFO")
	}
	if o.DownAfter != 0 { // only now, because a long timeout also slows the gossip
		for _, s := range all {
			s.Must(t, "CONFIG", "SET", "cluster-node-timeout", fmt.Sprint(o.DownAfter.Milliseconds()))
			s.Must(t, "CONFIG", "REWRITE")
		}
	}
	return g
}

// ClusterFailover makes next the primary, and waits until the other nodes are in
// sync with it.
func (g *Group) ClusterFailover(t testing.TB, next *Server) {
	t.Helper()
	var asked time.Time
	Await(t, "the failover", func() bool {
		if time.Since(asked) > 10*time.Second { // a node gives up after five seconds
			asked = time.Now()
			_, _ = next.Do("CLUSTER", "FAILOVER")
		}
		return next.Info("role") == "master"
	})
	// Redis 8 sometimes leaves the other replica attached to the old primary.
	id := next.Must(t, "CLUSTER", "MYID").(string)
	for _, s := range g.Others(next) {
		Await(t, "a node to follow the new primary", func() bool {
			following := s.Info("master_port")
			if following != "" && following != next.port {
				_, _ = s.Do("CLUSTER", "REPLICATE", id) // refused until it knows of the failover
			}
			return following == next.port
		})
	}
	awaitSync(t, g.Others(next))
}

// URL returns the URL of a store, with replicas=2.
func (g *Group) URL(store string) string {
	var addrs []string
	for _, s := range g.Voters {
		addrs = append(addrs, s.Addr)
	}
	s := g.Nodes[0]
	hosts := strings.Join(addrs, ",")
	if s.options.cluster {
		return s.url("+cluster", hosts, store) + "&replicas=2"
	}
	return s.url("+sentinel", hosts, store) + "&replicas=2&primary=main&sentinel_password=" + url.QueryEscape(s.options.Password)
}

// SetSentinels changes an option of every Sentinel.
func (g *Group) SetSentinels(t testing.TB, option, value string) {
	t.Helper()
	for _, s := range g.Voters {
		s.Must(t, "SENTINEL", "SET", "main", option, value)
	}
}

// Others returns the nodes other than s.
func (g *Group) Others(s *Server) []*Server {
	return slices.DeleteFunc(slices.Clone(g.Nodes), func(node *Server) bool { return node == s })
}

// Primary waits until one of the nodes is a primary with a replica and returns it.
func (g *Group) Primary(t testing.TB) *Server {
	t.Helper()
	i := -1
	Await(t, "a primary", func() bool {
		i = slices.IndexFunc(g.Nodes, func(s *Server) bool { return s.Info("role") == "master" && s.Info("slave0") != "" })
		return i >= 0
	})
	return g.Nodes[i]
}
