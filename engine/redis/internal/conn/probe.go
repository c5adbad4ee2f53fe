package conn

import (
	"context"
	"strconv"
	"strings"
	"time"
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

	// The rest is zero if INFO is denied.
	Required, Connected, Responding int // replicas
	UsedMemory, MaxMemory           int64
}

// noChange does not declare no-writes, so the server refuses it whenever it would
// refuse a change. It writes nothing, so nothing is logged or replicated.
var noChange = NewScript(`return 1`)

// Inspect returns the state of the primary. It writes nothing.
func (c *Conn) Inspect(ctx context.Context) (state ServerState, err error) {
	err = c.retry(ctx, func(s *session) error {
		state = ServerState{Addr: s.addr}
		if c.sentinels != nil {
			state.NoSentinel = c.sentinels.unconfirmed()
		}
		_, err := c.eval(ctx, s, Call{Script: noChange}, modeRun, operation{})
		switch code(err) {
		case "NOREPLICAS":
			state.LacksReplicas = true
		case "MISCONF":
			state.DiskError = err.Error()
		case "OOM":
			state.OutOfMemory = true
		case "READONLY":
			return notPrimary(s)
		default:
			if err != nil {
				return err
			}
		}
		info, err := c.serverInfo(ctx, s)
		if code(err) == "NOPERM" {
			return nil
		}
		state.Required = c.config.Replicas
		state.readInfo(info)
		return err
	})
	return state, err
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
