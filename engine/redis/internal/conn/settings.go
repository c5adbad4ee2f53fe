package conn

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// durableSettings make the server fsync every write before it replies, and
// refuse writes once it has become a replica.
var durableSettings = []struct{ name, value string }{
	{"appendonly", "yes"},
	{"appendfsync", "always"},
	{"no-appendfsync-on-rewrite", "no"},
	{"replica-read-only", "yes"},
}

const optOut = "add accept_data_loss=true to the URL"

const weakerConfirmation = "the weaker confirm=memory in the URL"

func unsafe(s *session, format string, args ...any) error {
	return fmt.Errorf("%w: %s %s", queue.ErrUnsafe, s.addr, fmt.Sprintf(format, args...))
}

func notPrimary(s *session) error { return fmt.Errorf("%s is a replica, not the primary", s.addr) }

// check runs on every new session, because a restarted server or a promoted
// replica can have other settings. It also measures the server's clock.
func (c *Conn) check(ctx context.Context, s *session) error {
	info, err := c.serverInfo(ctx, s)
	if err != nil {
		return err
	}
	version := make([]int, 2)
	_, _ = fmt.Sscanf(info["redis_version"], "%d.%d", &version[0], &version[1]) // else refused as 0.0
	switch {
	case version[0] < 7:
		return unsafe(s, "is version %q; use Redis 7.0 or later, or Valkey", info["redis_version"])
	case c.config.Replicas > 0 && !c.config.InMemory && slices.Compare(version, []int{7, 2}) < 0:
		return unsafe(s, "has no WAITAOF; replicas=%d requires Redis 7.2 or later, or Valkey, or %s", c.config.Replicas, weakerConfirmation)
	case info["role"] != "master":
		return notPrimary(s)
	case info["maxmemory_policy"] != "noeviction":
		// No opt-out: eviction would remove part of a store.
		return unsafe(s, "has maxmemory-policy %s; set maxmemory-policy noeviction", info["maxmemory_policy"])
	}
	if !c.config.AcceptDataLoss {
		if err := checkPersistence(ctx, s); err != nil {
			return err
		}
		if slices.Compare(version, []int{8, 8}) < 0 { // Valkey reports 7.2
			if err := c.checkReplay(ctx, s); err != nil {
				return err
			}
		}
		failsOver := c.config.topology == sentinel || c.config.topology == cluster && info["connected_slaves"] != "0"
		if failsOver && c.config.Replicas < 0 {
			return unsafe(s, "can fail over to a replica that lacks recent writes; add replicas=N to the URL to wait for all N replicas (%s connected), or replicas=0 to accept that loss", info["connected_slaves"])
		}
	}
	now, err := s.do(ctx, "TIME").AsIntSlice()
	if len(now) != 2 {
		return cmp.Or(err, fmt.Errorf("%s sent a malformed TIME", s.addr))
	}
	s.clockOffset = now[0]*1000 + now[1]/1000 - time.Now().UnixMilli()
	return nil
}

// serverInfo returns the fields of INFO if the server suits the URL's scheme.
func (c *Conn) serverInfo(ctx context.Context, s *session) (map[string]string, error) {
	text, err := s.do(ctx, "INFO").ToString()
	if err != nil {
		return nil, err
	}
	info := map[string]string{}
	for line := range strings.SplitSeq(text, "\r\n") {
		name, value, _ := strings.Cut(line, ":")
		info[name] = value
	}
	switch clustered := info["cluster_enabled"] == "1"; {
	case info["sentinel_masters"] != "":
		return nil, badURL("%s is a Sentinel; use redis+sentinel://", s.addr)
	case clustered && c.config.topology != cluster:
		return nil, badURL("%s is a cluster node; use redis+cluster://", s.addr)
	case !clustered && c.config.topology == cluster:
		return nil, badURL("%s is not a cluster node; use redis://", s.addr)
	}
	return info, nil
}

func checkPersistence(ctx context.Context, s *session) error {
	command := []string{"CONFIG", "GET"}
	for _, want := range durableSettings {
		command = append(command, want.name)
	}
	got, err := s.do(ctx, command...).AsStrMap()
	if err != nil && transient(err) {
		return err
	}
	if err != nil {
		return unsafe(s, "denies CONFIG GET, so appendfsync cannot be checked; allow config|get, or %s", optOut)
	}
	var changes []string
	for _, want := range durableSettings {
		if got[want.name] != want.value {
			changes = append(changes, want.name+" "+want.value)
		}
	}
	if changes != nil {
		return unsafe(s, "can lose confirmed writes in a crash or failover; set %s, or %s", strings.Join(changes, " and "), optOut)
	}
	return nil
}

// checkReplay refuses a server that would drop commits when it restarts. It
// replays a script's writes as the default user, and skips those that this user
// may not make: https://github.com/valkey-io/valkey/issues/3983.
func (c *Conn) checkReplay(ctx context.Context, s *session) error {
	if cmp.Or(c.config.auth.username, "default") == "default" {
		return nil
	}
	for _, write := range [][]string{
		{"SELECT", strconv.Itoa(c.config.db)},
		{"SET", c.Key("op:"), "0"},
		{"HSET", c.Key("records"), "0", "0"},
		{"HDEL", c.Key("payloads"), "0"},
		{"ZADD", c.Key("index"), "0", "0"},
		{"ZREM", c.Key("index"), "0"},
	} {
		switch reply, err := s.do(ctx, append([]string{"ACL", "DRYRUN", "default"}, write...)...).ToString(); {
		case err != nil && transient(err):
			return err
		case err != nil:
			return unsafe(s, "denies ACL DRYRUN, so the default user cannot be checked; allow acl|dryrun, or %s", optOut)
		case reply != "OK":
			return unsafe(s, "can lose confirmed writes in a restart, because it replays them as the default user, who may not run %s; give that user ~* +@write +select (it can stay off), or %s", write[0], optOut)
		}
	}
	return nil
}
