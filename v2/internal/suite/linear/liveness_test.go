//go:build unix

package linear

import (
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"sync"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest/simfs"
	simulation "example.com/holdfast/internal/enginetest/liveness"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func TestLiveness(t *testing.T) { simulation.Run(t, newSimulatedMachine, 15) }

// A simulatedMachine runs the processes of the liveness simulation on a
// simulated disk.
type simulatedMachine struct {
	*simfs.Disk
	now    func() core.Instant
	random *rand.Rand
	index  index.Config
}

func newSimulatedMachine(t *testing.T, now func() core.Instant, random *rand.Rand) simulation.Backend {
	m := &simulatedMachine{Disk: storetest.NewDisk(), now: now, random: random, index: index.DefaultConfig}
	if random.IntN(4) == 0 {
		m.index = index.TinyConfig
		m.index.SegmentBytes = 16 << 10
	}
	o := m.options(m.Process())
	o.OnDeadOwner = holdfast.AutoRecover
	s, err := holdfast.Create(context.Background(), simDir, o)
	mustDo(t, err)
	mustDo(t, s.Close())
	return simulation.Backend{Open: m.open, Disk: m}
}

func (m *simulatedMachine) Now() core.Instant { return m.now() }

func (m *simulatedMachine) options(p *simfs.Process) *holdfast.Options {
	return storetest.WithSeams(holdfast.Options{MinFreeBytes: simulation.MinFreeBytes}, seam.Options{
		FS: p, Clock: m, Rand: newSeededReader(m.random.Uint64()), Holders: &liveness.Registry{},
		Index: m.index, MinReserve: 16 << 10, BatchDelay: -1,
	})
}

func (m *simulatedMachine) open(step func()) (simulation.Handle, error) {
	p := m.Process()
	p.Intercept(func(op fsguard.Op) {
		switch op {
		case fsguard.OpWrite, fsguard.OpWriteFile, fsguard.OpSync, fsguard.OpSyncDir, fsguard.OpRename:
			step()
		}
	})
	s, err := holdfast.Open(context.Background(), simDir, m.options(p))
	return simulation.Handle{Store: s, Kill: p.Kill, Close: func() { s.Close() }}, err
}

func (m *simulatedMachine) RefuseRecovery() error {
	s, err := holdfast.Open(context.Background(), simDir, m.options(m.Process()))
	if err != nil {
		return err
	}
	defer s.Close()
	return filestore.Of(s).Set(context.Background(), filestore.Settings{OnDeadOwner: filestore.Stop})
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
