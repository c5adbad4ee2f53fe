//go:build unix

package holdfast

import (
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"sync"
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	simulation "example.com/holdfast/internal/enginetest/liveness"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/liveness"
)

func TestLiveness(t *testing.T) { simulation.Run(t, newSimulatedMachine, 15) }

// A simulatedMachine runs the processes of the liveness simulation on a
// simulated disk.
type simulatedMachine struct {
	*simfs.Disk
	now    func() instant
	random *rand.Rand
	index  index.Config
}

func newSimulatedMachine(t *testing.T, now func() instant, random *rand.Rand) simulation.Backend {
	m := &simulatedMachine{Disk: newDisk(), now: now, random: random, index: index.DefaultConfig}
	if random.IntN(4) == 0 {
		m.index = index.TinyConfig
		m.index.SegmentBytes = 16 << 10
	}
	o := m.options(m.Process())
	o.OnDeadOwner = AutoRecover
	s, err := Create(context.Background(), simDir, o)
	mustDo(t, err)
	mustDo(t, s.Close())
	return simulation.Backend{Open: m.open, Disk: m}
}

func (m *simulatedMachine) Now() instant { return m.now() }

func (m *simulatedMachine) options(p *simfs.Process) *Options {
	return &Options{
		MinFreeBytes: simulation.MinFreeBytes,

		fs: p, clock: m, rand: newSeededReader(m.random.Uint64()), holders: &liveness.Registry{},
		index: m.index, minReserve: 16 << 10, batchDelay: -1,
	}
}

func (m *simulatedMachine) open(step func()) (simulation.Handle, error) {
	p := m.Process()
	p.Intercept(func(op fsguard.Op) {
		switch op {
		case fsguard.OpWrite, fsguard.OpWriteFile, fsguard.OpSync, fsguard.OpSyncDir, fsguard.OpRename:
			step()
		}
	})
	s, err := Open(context.Background(), simDir, m.options(p))
	return simulation.Handle{Store: s, Kill: p.Kill, Close: func() { s.Close() }}, err
}

func (m *simulatedMachine) RefuseRecovery() error {
	s, err := Open(context.Background(), simDir, m.options(m.Process()))
	if err != nil {
		return err
	}
	defer s.Close()
	return s.Set(context.Background(), Settings{OnDeadOwner: Stop})
}

// A seededReader returns reproducible bytes. It is safe for concurrent use.
type seededReader struct {
	mu     sync.Mutex
	source *rand.ChaCha8
}

func newSeededReader(seed uint64) io.Reader {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	return &seededReader{source: rand.NewChaCha8(key)}
}

func (r *seededReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.source.Read(p)
}
