package conn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/valkey-io/valkey-go"

	"example.com/holdfast/queue"
)

// A node is a server of a cluster.
type node struct {
	id, addr        string
	primary, failed bool
}

// A shard is a primary and its replicas. The node that is most likely to be the
// primary comes first: one that has been replaced keeps that role while it is down.
type shard []node

func (sh shard) has(id string) bool {
	return slices.ContainsFunc(sh, func(n node) bool { return n.id == id })
}

// A clusterView is what the primary of the store's slot knows of the cluster.
type clusterView struct {
	slot   int64
	owner  node    // that primary
	others []shard // also those without slots, which a migration often fills
	target string  // the ID of the node that it migrates the slot to, or ""
}

func (c *Conn) viewCluster(ctx context.Context, s *session) (v clusterView, err error) {
	replies := s.doAll(ctx, []string{"CLUSTER", "KEYSLOT", c.Key("")}, []string{"CLUSTER", "NODES"}, []string{"CLUSTER", "SHARDS"})
	v.slot, err = replies[0].ToInt64()
	if err != nil {
		return v, err
	}
	lines, err := replies[1].ToString()
	if err != nil {
		return v, err
	}
	for line := range strings.Lines(strings.TrimPrefix(lines, "txt:")) { // the mark of a verbatim string
		if fields := strings.Fields(line); len(fields) > 2 && strings.Contains(fields[2], "myself") {
			v.owner = node{id: fields[0], addr: s.addr}
			_, rest, _ := strings.Cut(line, fmt.Sprintf("[%d->-", v.slot))
			v.target, _, _ = strings.Cut(rest, "]")
		}
	}
	entries, err := replies[2].ToArray()
	if err != nil {
		return v, err
	}
	for _, entry := range entries {
		if sh := c.parseShard(entry, s.addr); len(sh) > 0 && !sh.has(v.owner.id) {
			v.others = append(v.others, sh)
		}
	}
	return v, nil
}

// parseShard reads one entry of the reply to CLUSTER SHARDS from the node at from.
func (c *Conn) parseShard(entry valkey.ValkeyMessage, from string) (sh shard) {
	defaultHost, _, _ := net.SplitHostPort(from)
	fields, _ := entry.AsMap()
	nodes := fields["nodes"]
	list, _ := nodes.ToArray()
	for _, item := range list {
		fields, _ := item.AsMap()
		field := func(name string) string {
			value := fields[name]
			if n, err := value.ToInt64(); err == nil {
				return strconv.FormatInt(n, 10)
			}
			text, _ := value.ToString() // empty if it is absent
			return text
		}
		port := field("port")
		if c.config.TLS != nil {
			port = cmp.Or(field("tls-port"), port)
		}
		sh = append(sh, node{
			id: field("id"), addr: net.JoinHostPort(cmp.Or(field("endpoint"), defaultHost), port),
			primary: field("role") == "master", failed: strings.HasPrefix(field("health"), "fail"),
		})
	}
	rank := func(n node) int {
		switch {
		case !n.primary:
			return 2
		case n.failed:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(sh, func(a, b node) int { return rank(a) - rank(b) })
	return sh
}

func (v clusterView) migrationTo(other node, format string, args ...any) *migration {
	return &migration{slot: v.slot, owner: v.owner, other: other, evidence: fmt.Sprintf(format, args...)}
}

// announced returns the migration that the primary knows of, or nil.
func (v clusterView) announced() *migration {
	i := slices.IndexFunc(v.others, func(sh shard) bool { return sh.has(v.target) })
	if i < 0 {
		return nil
	}
	target := v.others[i][0]
	m := v.migrationTo(target, "the migration of cluster slot %d from %s to %s is unfinished", v.slot, v.owner.addr, target.addr)
	if target.failed {
		m.evidence += ", and that node is down"
	}
	return m
}

// announcedMigration returns nil also if the primary cannot be asked.
func (c *Conn) announcedMigration(ctx context.Context, s *session) *migration {
	v, err := c.viewCluster(ctx, s)
	if err != nil {
		return nil
	}
	return v.announced()
}

// survey asks every other shard for keys of the store's slot. It returns nil only
// if all have answered that they have none.
func (c *Conn) survey(ctx context.Context, s *session) (*migration, error) {
	v, err := c.viewCluster(ctx, s)
	if err != nil {
		return nil, err
	}
	if m := v.announced(); m != nil {
		return m, nil
	}
	counts := make([]int64, len(v.others))
	errs := make([]error, len(v.others))
	var asking sync.WaitGroup
	for i, sh := range v.others {
		asking.Go(func() { counts[i], errs[i] = c.countKeys(ctx, sh[0], v.slot) })
	}
	asking.Wait()
	if i := slices.IndexFunc(counts, func(n int64) bool { return n > 0 }); i >= 0 {
		other := v.others[i][0]
		return v.migrationTo(other, "the migration of cluster slot %d is unfinished: %s serves it, but %s has %d of its keys",
			v.slot, v.owner.addr, other.addr, counts[i]), nil
	}
	i := slices.IndexFunc(errs, func(err error) bool { return err != nil })
	switch {
	case i < 0:
		return nil, nil
	case ctx.Err() != nil, errors.Is(errs[i], queue.ErrDenied), code(errs[i]) == "NOPERM":
		return nil, errs[i]
	}
	other := v.others[i][0]
	return v.migrationTo(other, "keys of the store are missing on %s, and an unfinished migration of cluster slot %d may have left them on %s, which does not answer (%v)",
		v.owner.addr, v.slot, other.addr, errs[i]), nil
}

// countKeys returns the number of keys of a slot that n has, whether or not it
// serves or imports that slot.
func (c *Conn) countKeys(ctx context.Context, n node, slot int64) (int64, error) {
	if n.failed {
		return 0, errors.New("it is down")
	}
	s, err := dial(ctx, c.config, n.addr, c.config.auth, 0)
	if err != nil {
		return 0, err
	}
	defer s.close()
	count, err := s.do(ctx, "CLUSTER", "COUNTKEYSINSLOT", strconv.FormatInt(slot, 10)).ToInt64()
	return count, s.explain(err)
}
