//go:build unix

package faults

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

// faultLength is how long a fault of the table lasts at least.
const faultLength = 10 * time.Second

// A site is three nodes, three Sentinels and a client, each on its own host.
type site struct {
	*load
	*redistest.Group
	network *redistest.Network
	client  *redistest.Host
	primary *redistest.Server // at the start
	length  time.Duration     // of a fault
}

func startSite(t *testing.T, network *redistest.Network, s setting) *site {
	o := s.options()
	for range 6 {
		o.Hosts = append(o.Hosts, network.AddHost())
	}
	g := redistest.StartSentinel(t, o)
	x := &site{load: newLoad(t, s.url(g)), Group: g, network: network, client: network.AddHost(), primary: g.Nodes[0]}
	x.addClient(x.client, s.url(g), 200*time.Millisecond)
	x.awaitProgress()
	return x
}

// hold lets the fault last.
func (x *site) hold() { time.Sleep(x.length) }

// holdUntilReplaced also waits until the last two Sentinels have replaced the
// primary. They start no further failover.
func (x *site) holdUntilReplaced() {
	over := time.After(x.length)
	x.SetSentinels(x.t, "down-after-milliseconds", "2000")
	awaitSuccessor(x.t, x.primary, x.Voters[1:])
	x.SetSentinels(x.t, "down-after-milliseconds", "3600000")
	<-over
}

// partition cuts the given hosts off from all others.
func (x *site) partition(side ...*redistest.Host) {
	rest := []*redistest.Host{x.client}
	for _, s := range slices.Concat(x.Nodes, x.Voters) {
		rest = append(rest, s.Host)
	}
	x.network.Partition(side, slices.DeleteFunc(rest, func(h *redistest.Host) bool { return slices.Contains(side, h) }))
	x.holdUntilReplaced()
	x.network.Heal()
}

func (x *site) splitReplicas() {
	x.partition(x.client, x.primary.Host, x.Nodes[1].Host, x.Voters[0].Host)
}

// kill kills the servers and restarts them after wait.
func (x *site) kill(wait func(), servers ...*redistest.Server) {
	for _, s := range servers {
		s.Kill()
	}
	wait()
	for _, s := range servers {
		must(x.t, s.Restart())
	}
}

// These functions say which settings must lose nothing in a fault.
func always(setting) bool     { return true }
func withAll(s setting) bool  { return s.replicas == 2 }
func withFile(s setting) bool { return !s.inMemory }

var faults = []struct {
	name   string
	safe   func(setting) bool
	inject func(*site)
}{
	{"No fault", always, (*site).hold},
	{"Rolling restart", always, func(x *site) { x.restartAll(x.Group, coordinated) }},
	{"Coordinated failover", always, func(x *site) { coordinated(x.t, x.Group, x.primary) }},
	{"Primary shut down", always, func(x *site) { byShutdown(x.t, x.Group, x.primary) }},
	{"Plain failover", withAll, func(x *site) { askForFailover(x.t, x.Group, x.primary) }},
	{"Replica killed", always, func(x *site) { x.kill(x.hold, x.Nodes[1]) }},
	{"Primary killed", withAll, func(x *site) { x.kill(x.holdUntilReplaced, x.primary) }},
	{"Primary killed and back at once", withFile, func(x *site) { x.kill(func() {}, x.primary) }},
	{"Primary frozen", withAll, func(x *site) {
		defer x.primary.Freeze(x.t)()
		x.holdUntilReplaced()
	}},
	{"All nodes killed", withFile, func(x *site) { x.kill(x.hold, x.Nodes...) }},
	{"Two Sentinels frozen", always, func(x *site) {
		defer x.Voters[0].Freeze(x.t)()
		defer x.Voters[1].Freeze(x.t)()
		x.hold()
	}},
	{"All Sentinels killed", always, func(x *site) { x.kill(x.hold, x.Voters...) }},
	{"Primary cut off alone", withAll, func(x *site) { x.partition(x.primary.Host) }},
	{"Primary cut off with the client", withAll, func(x *site) { x.partition(x.client, x.primary.Host, x.Voters[0].Host) }},
	{"Primary cut off with the client and a replica", withAll, (*site).splitReplicas},
}

// outcome waits until the servers have recovered. It returns the violations, or
// false if the whole store is gone.
func (x *site) outcome() (violations map[string][]string, exists bool) {
	awaitReplicas(x.t, x.Group)
	if _, err := x.store.Status(x.t.Context(), queue.StatusOptions{}); errors.Is(err, queue.ErrReplaced) {
		x.stopClients()
		return nil, false
	}
	x.awaitProgress()
	return x.finish(), true
}

// With replicas=1 the client would go on writing to the replaced primary.
func TestReplicatedPartition(t *testing.T) {
	needGroup(t)
	redistest.InNetwork(t, func(network *redistest.Network) {
		x := startSite(t, network, setting{replicas: 2})
		x.splitReplicas()
		violations, exists := x.outcome()
		if !exists {
			t.Error("the store is gone")
		}
		wantNone(t, violations)
	})
}

// measure logs one cell of the table.
func measure(t *testing.T, network *redistest.Network, s setting, inject func(*site), safe bool) {
	x := startSite(t, network, s)
	x.length = faultLength
	x.SetSentinels(t, "failover-timeout", "10000")
	for _, sentinel := range x.Voters { // the defaults, which other tests shorten
		sentinel.Must(t, "SENTINEL", "DEBUG", "INFO-PERIOD", "10000", "PUBLISH-PERIOD", "2000", "ASK-PERIOD", "1000")
	}
	inject(x)
	violations, exists := x.outcome()
	lost := fmt.Sprint(len(violations["lost"]))
	switch {
	case !exists && safe:
		t.Fatal("the store is gone")
	case !exists:
		t.Log("cell: **all**")
		return
	case safe:
		wantNone(t, violations)
	case len(violations) > 0:
		lost = "**" + lost + "**"
	default:
		lost += "†" // by luck
	}
	t.Logf("cell: %s, %.1f s", lost, x.longestPause().Seconds())
}

// TestLossAndDowntime prints the table of docs/reference/redis-maintenance.md.
func TestLossAndDowntime(t *testing.T) {
	if !testrun.Exhaustive() {
		t.Skip("run by make evidence")
	}
	rows := make([][]string, len(faults))
	t.Cleanup(func() {
		table := fmt.Sprint("settings: ", settings)
		for i, row := range rows {
			table += fmt.Sprintf("\n| %s | %s |", faults[i].name, strings.Join(row, " | "))
		}
		t.Log(table)
	})
	for i, f := range faults {
		rows[i] = make([]string, len(settings))
		for j, s := range settings {
			t.Run(fmt.Sprint(f.name, ",", s), func(t *testing.T) {
				t.Parallel()
				output := redistest.InNetwork(t, func(network *redistest.Network) { measure(t, network, s, f.inject, f.safe(s)) })
				if m := regexp.MustCompile(`cell: (.*)`).FindStringSubmatch(output); m != nil {
					rows[i][j] = m[1]
					t.Log(m[0])
				}
			})
		}
	}
}
