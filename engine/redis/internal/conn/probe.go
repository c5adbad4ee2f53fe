package conn

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

const (
	probeTimeout = 3 * time.Second

	// maxReplicaLag is in seconds. A replica reports its offsets every second.
	maxReplicaLag = 2
)

// NewProbe returns a second client of the store, for health checks. It connects
// on first use and gives up after three seconds. With a connection of its own, it
// does not queue behind a WAITAOF, and its timeouts put no mutation in doubt.
// Call NewProbe before c is used.
func (c *Conn) NewProbe() *Conn {
	probe := &Conn{config: c.config, seeds: c.seeds, sentinels: c.sentinels, connecting: make(chan struct{}, 1), poll: c.poll}
	probe.config.Timeout = min(c.config.Timeout, probeTimeout)
	probe.ctx, probe.cancel = context.WithCancel(context.Background())
	return probe
}

// ServerState describes whether the primary can accept and confirm changes.
type ServerState struct {
	Addr string

	// NoSentinel says why the primary is used although no Sentinel names it.
	NoSentinel error

	// The server's reasons to refuse a change. At most one is set.
	LacksReplicas bool   // because of min-replicas-to-write
	DiskError     string // its message
	OutOfMemory   bool
	WritesPaused  bool // it answers reads, but makes changes wait

	Denied      []string // commands that changes need and the user may not run
	Unconfirmed error    // why replicas that look healthy do not confirm changes

	// The rest is zero if INFO is denied.
	Required, Connected, Responding int // replicas
	UsedMemory, MaxMemory           int64
}

// noChange does not declare no-writes, so the server refuses it whenever it would
// refuse a change. It writes nothing, so nothing is logged or replicated.
var noChange = NewScript(`return 1`)

// deniedCommands returns the commands that the user may not run on KEYS[1]. In
// ARGV, each command is followed by its number of arguments.
var deniedCommands = NewScript(`
local denied = {}
for i = 1, #ARGV, 2 do
  local arguments = {KEYS[1], '0', '0'}
  local known, allowed = pcall(redis.acl_check_cmd, ARGV[i], unpack(arguments, 1, tonumber(ARGV[i + 1])))
  if known and not allowed then denied[#denied + 1] = ARGV[i] end
end
return denied`)

// Inspect returns the state of the primary. It changes no store, and writes
// nothing at all except as described for tryReplicas.
func (c *Conn) Inspect(ctx context.Context) (state ServerState, err error) {
	held := 0 // attempts in which the server answered a read, but not noChange
	err = c.retry(ctx, func(s *session) error {
		state = ServerState{Addr: s.addr}
		if c.sentinels != nil {
			state.NoSentinel = c.sentinels.unconfirmed()
		}
		info, err := c.serverInfo(ctx, s)
		switch {
		case err == nil:
			state.Required = c.config.Replicas
			state.readInfo(info)
		case code(err) != "NOPERM":
			return err
		}
		state.Denied, err = c.denied(ctx, s)
		if err != nil {
			return err
		}
		err = state.readRefusal(c.tryChange(ctx, s))
		if errors.Is(err, errSilent) {
			held++
		}
		if err != nil || state.Responding < state.Required || state.LacksReplicas || state.DiskError != "" {
			return err
		}
		err = c.tryReplicas(ctx, s, info["redis_version"])
		if errors.Is(err, errConfirming) {
			state.Unconfirmed = err
			return nil
		}
		return err
	})
	// One such attempt may have met a server that has stopped just then.
	if held > 1 && errors.Is(err, queue.ErrUnavailable) {
		state.WritesPaused = true
		return state, nil
	}
	return state, err
}

// denied returns the commands that changes need and the user may not run.
func (c *Conn) denied(ctx context.Context, s *session) ([]string, error) {
	commands := []string{"set", "2", "hset", "3", "hdel", "2", "zadd", "3", "zrem", "2"}
	switch {
	case c.config.Replicas <= 0:
	case c.config.InMemory:
		commands = append(commands, "wait", "2")
	default:
		commands = append(commands, "waitaof", "3")
	}
	reply, err := c.eval(ctx, s, Call{Script: deniedCommands, Keys: []string{c.Key("records")}, Args: commands}, modeRead, operation{})
	if err != nil {
		return nil, err
	}
	return reply.AsStrSlice()
}

// tryChange returns the error that a change would get.
func (c *Conn) tryChange(ctx context.Context, s *session) error {
	_, err := c.eval(ctx, s, Call{Script: noChange}, modeRun, operation{})
	if code(err) == "READONLY" {
		return notPrimary(s)
	}
	return s.explain(err)
}

// readRefusal returns err unless it is a reason to refuse changes.
func (state *ServerState) readRefusal(err error) error {
	switch code(err) {
	case "NOREPLICAS":
		state.LacksReplicas = true
	case "MISCONF":
		state.DiskError = err.Error()
	case "OOM":
		state.OutOfMemory = true
	default:
		return err
	}
	return nil
}

// tryReplicas has the replicas confirm something, as they must for a change. INFO
// does not show that one is paused or has no append-only file. A user who may not
// do this gets nil.
//
// It sends a notification, which reaches the replicas and is stored nowhere. It
// sets the key of barrier instead if the user has no channels, in a cluster, which
// does not replicate notifications, and before Redis 7.2.2, whose replicas confirm
// only what they store.
func (c *Conn) tryReplicas(ctx context.Context, s *session, version string) (err error) {
	if c.config.Replicas <= 0 {
		return nil
	}
	start := time.Now()
	notifies := c.config.topology != cluster && version != "7.2.0" && version != "7.2.1"
	if notifies {
		err = s.do(ctx, "SPUBLISH", c.Key("barrier"), "").Error()
	}
	switch {
	case !notifies || code(err) == "NOPERM":
		err = c.barrier(ctx, s, Call{})
	case err == nil:
		err = c.confirm(ctx, s)
	}
	// A replica that fsyncs once a second needs longer than one exchange may take.
	for errors.Is(err, errConfirming) && time.Since(start) < c.config.Timeout {
		err = c.confirm(ctx, s)
	}
	if err != nil && denied(err) {
		return nil
	}
	return err
}

func (state *ServerState) readInfo(info map[string]string) {
	number := func(text string) int64 {
		n, _ := strconv.ParseInt(text, 10, 64) // zero for a missing field
		return n
	}
	state.MaxMemory = number(info["maxmemory"])
	state.UsedMemory = number(info["used_memory"]) - number(info["mem_not_counted_for_evict"])
	state.Connected = int(number(info["connected_slaves"]))
	for i := range state.Connected {
		replica := map[string]string{}
		for field := range strings.SplitSeq(info["slave"+strconv.Itoa(i)], ",") {
			name, value, _ := strings.Cut(field, "=")
			replica[name] = value
		}
		if replica["state"] == "online" && number(replica["lag"]) <= maxReplicaLag {
			state.Responding++
		}
	}
}
