package conn

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/valkey-io/valkey-go"
)

// A seedList holds the cluster nodes that can be asked for the primary.
type seedList struct {
	mu    sync.Mutex
	addrs []string
}

// rotate returns the nodes, each time with another one first, because a node
// that answers may be out of date.
func (l *seedList) rotate() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	addrs := slices.Clone(l.addrs)
	l.addrs = append(l.addrs[1:], l.addrs[0])
	return addrs
}

// replace sets the nodes. Those that stay keep their order.
func (l *seedList) replace(wanted []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addrs = slices.DeleteFunc(l.addrs, func(addr string) bool { return !slices.Contains(wanted, addr) })
	for _, addr := range wanted {
		if !slices.Contains(l.addrs, addr) {
			l.addrs = append(l.addrs, addr)
		}
	}
}

func (c *Conn) connectViaNode(ctx context.Context, seed string) (*session, error) {
	s, err := dial(ctx, c.config, seed, c.config.auth, 0)
	if err != nil {
		return nil, err
	}
	defer s.close()
	nodes, err := c.askCluster(ctx, s)
	if err != nil {
		return nil, s.explain(err)
	}
	// With the shard's nodes, a URL with one host survives the loss of that host.
	c.seeds.replace(slices.Concat(c.config.addrs, nodes))
	return c.connectTo(ctx, nodes[0])
}

// askCluster returns the nodes that hold the store's slot, the primary first.
func (c *Conn) askCluster(ctx context.Context, s *session) ([]string, error) {
	if _, err := c.serverInfo(ctx, s); err != nil {
		return nil, err
	}
	slot, err := s.do(ctx, "CLUSTER", "KEYSLOT", c.Key("")).ToInt64()
	if err != nil {
		return nil, err
	}
	ranges, err := s.do(ctx, "CLUSTER", "SLOTS").ToArray()
	if err != nil {
		return nil, err
	}
	seedHost, _, _ := net.SplitHostPort(s.addr)
	for _, r := range ranges {
		if nodes := nodesOf(r, slot, seedHost); len(nodes) > 0 {
			return nodes, nil
		}
	}
	return nil, errors.New("no cluster node serves the store's slot")
}

// nodesOf returns the addresses in one entry of CLUSTER SLOTS, primary first, or
// nil if the entry does not cover slot.
func nodesOf(entry valkey.ValkeyMessage, slot int64, defaultHost string) (addrs []string) {
	fields, _ := entry.ToArray()
	if len(fields) < 3 {
		return nil
	}
	first, _ := fields[0].ToInt64()
	last, _ := fields[1].ToInt64()
	if slot < first || slot > last {
		return nil
	}
	for _, field := range fields[2:] {
		if node, _ := field.ToArray(); len(node) >= 2 {
			host, _ := node[0].ToString()
			port, _ := node[1].ToInt64()
			addrs = append(addrs, net.JoinHostPort(cmp.Or(host, defaultHost), strconv.FormatInt(port, 10)))
		}
	}
	return addrs
}
