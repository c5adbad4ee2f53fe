package conn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/valkey-io/valkey-go"
)

// connect returns a checked session with the store's primary, asking each seed
// in turn. The caller holds c.connecting.
func (c *Conn) connect(ctx context.Context) (*session, error) {
	var failure error
	for range len(c.seeds) {
		// Rotate on success too: a seed that answers may be out of date.
		seed := c.seeds[0]
		c.seeds = append(c.seeds[1:], seed)
		s, err := c.connectVia(ctx, seed)
		if err == nil {
			return s, nil
		}
		if failure == nil || !transient(err) {
			failure = err
		}
		if ctx.Err() != nil {
			break
		}
	}
	return nil, failure
}

func (c *Conn) connectVia(ctx context.Context, seed string) (*session, error) {
	switch c.config.topology {
	case sentinel:
		return c.connectViaSentinel(ctx, seed)
	case cluster:
		addr, err := c.askCluster(ctx, seed)
		if err != nil {
			return nil, err
		}
		return c.connectTo(ctx, addr)
	}
	return c.connectTo(ctx, seed)
}

func (c *Conn) connectTo(ctx context.Context, addr string) (*session, error) {
	s, err := c.dial(ctx, addr, c.config.auth, c.config.db)
	if err != nil {
		return nil, err
	}
	if err := c.check(ctx, s); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (c *Conn) connectViaSentinel(ctx context.Context, seed string) (*session, error) {
	source, err := c.dial(ctx, seed, c.config.sentinelAuth, 0)
	if err != nil {
		return nil, fmt.Errorf("sentinel: %w", err)
	}
	addr, err := c.askSentinel(ctx, source)
	if err != nil {
		source.close()
		return nil, err
	}
	s, err := c.connectTo(ctx, addr)
	if err != nil {
		source.close()
		return nil, err
	}
	// A replaced primary accepts writes until Sentinel reaches it, so keep asking.
	go func() {
		defer source.close()
		s.monitor(func() bool {
			current, err := c.askSentinel(s.ctx, source)
			return err == nil && current == addr
		})
	}()
	return s, nil
}

func (c *Conn) askSentinel(ctx context.Context, s *session) (string, error) {
	addr, err := s.do(ctx, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", c.config.primary).AsStrSlice()
	if valkey.IsValkeyNil(err) || code(err) == "unknown" || err == nil && len(addr) != 2 {
		return "", badURL("%s is not a Sentinel that monitors primary=%s", s.addr, c.config.primary)
	}
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(addr[0], addr[1]), nil
}

// askCluster returns the primary of the store's slot. It adds the shard's nodes
// to the seeds, so that a URL with one host survives the loss of that host.
func (c *Conn) askCluster(ctx context.Context, seed string) (string, error) {
	s, err := c.dial(ctx, seed, c.config.auth, 0)
	if err != nil {
		return "", err
	}
	defer s.close()
	if _, err := c.serverInfo(ctx, s); err != nil {
		return "", err
	}
	slot, err := s.do(ctx, "CLUSTER", "KEYSLOT", c.Key("")).ToInt64()
	if err != nil {
		return "", err
	}
	ranges, err := s.do(ctx, "CLUSTER", "SLOTS").ToArray()
	if err != nil {
		return "", err
	}
	seedHost, _, _ := net.SplitHostPort(seed)
	for _, r := range ranges {
		nodes := nodesOf(r, slot, seedHost)
		if len(nodes) == 0 {
			continue
		}
		wanted := slices.Concat(c.config.addrs, nodes)
		c.seeds = slices.DeleteFunc(c.seeds, func(addr string) bool { return !slices.Contains(wanted, addr) })
		for _, addr := range nodes {
			if !slices.Contains(c.seeds, addr) {
				c.seeds = append(c.seeds, addr)
			}
		}
		return nodes[0], nil
	}
	return "", errors.New("no cluster node serves the store's slot")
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
