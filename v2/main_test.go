//go:build unix

package holdfast

import (
	crand "crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/reexec"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// roles maps names to the entry points of child processes. Files add to it in
// init.
var roles = map[string]func(args []string) error{"probe the lock": probeLock}

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // explorations allocate much and keep little
	reexec.Main(m, roles)
}

type process = reexec.Process

var (
	start    = reexec.Start
	killedBy = reexec.KilledBy

	skip         = testrun.Skip
	raceDetector = testrun.RaceDetector
)

// skipUnderRace skips a slow single-goroutine test under the race detector.
func skipUnderRace(t testing.TB) {
	t.Helper()
	if raceDetector() {
		t.Skip("single goroutine: runs without the race detector")
	}
}

var seedFlag = flag.Uint64("store.seed", 0, "seed of the random runs on the real filesystem; 0: a new one")

// newSeed returns a seed and logs how to replay it.
func newSeed(t *testing.T) uint64 {
	seed := *seedFlag
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("replay with -run '^%s$' -store.seed=%d", t.Name(), seed)
	return seed
}

// until spins until cond is true.
func until(cond func() bool) {
	for !cond() {
		runtime.Gosched()
	}
}

// externalLock accesses the transfer lock without a Store.
type externalLock struct{ file *os.File }

func openLock(t testing.TB, dir string) externalLock {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(dir, disk.NamespaceDir, disk.LockFile), os.O_RDWR, 0)
	mustDo(t, err)
	t.Cleanup(func() { f.Close() })
	return externalLock{f}
}

func (o externalLock) lock(t testing.TB) {
	t.Helper()
	mustDo(t, unix.Flock(int(o.file.Fd()), unix.LOCK_EX))
}

func (o externalLock) unlock(t testing.TB) {
	t.Helper()
	mustDo(t, unix.Flock(int(o.file.Fd()), unix.LOCK_UN))
}

func (o externalLock) record(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile(o.file.Name())
	mustDo(t, err)
	return string(text)
}

// watch returns a plan that calls a hook before each operation. Other operations
// block while the hook runs.
func watch(hook func(op fsguard.Op, path string)) faultfs.Plan {
	return faultfs.FailMatching(func(op fsguard.Op, path string) bool {
		hook(op, path)
		return false
	}, nil, 0)
}

// Paths as a faultfs.Wrapper reports them.
var (
	statePath = filepath.Join(disk.NamespaceDir, disk.StateFile)
	lockPath  = filepath.Join(disk.NamespaceDir, disk.LockFile)
	turnPath  = filepath.Join(disk.NamespaceDir, disk.FormatFile)
)

// isCommitPoint matches the rename over state.json.
func isCommitPoint(op fsguard.Op, path string) bool {
	return op == fsguard.OpRename && strings.HasSuffix(path, statePath)
}

// isStateSync matches the fsync of the temporary state file.
func isStateSync(op fsguard.Op, path string) bool {
	return op == fsguard.OpSync && strings.Contains(path, disk.StateTempPrefix)
}

// probeLock locks file args[0] and prints "taken", or "held" if "try" fails.
func probeLock(args []string) error {
	f, err := os.OpenFile(args[0], os.O_RDWR, 0)
	if err != nil {
		return err
	}
	how := unix.LOCK_EX
	if args[1] == "try" {
		how |= unix.LOCK_NB
	}
	switch err := unix.Flock(int(f.Fd()), how); err {
	case nil:
		fmt.Println("taken")
	case unix.EWOULDBLOCK:
		fmt.Println("held")
	default:
		return err
	}
	return nil
}

// probe runs probeLock in a child. how is "try" or "wait".
func (o externalLock) probe(t testing.TB, how string) string {
	t.Helper()
	p := start(t, "probe the lock", o.file.Name(), how)
	lines, err := p.Rest()
	if err != nil || len(lines) != 1 {
		t.Fatalf("probe: %v %q", err, lines)
	}
	return lines[0]
}

// leaveDeadOwner writes the files of a writer that died in a commit.
func leaveDeadOwner(dir string) error {
	tok, err := disk.NewToken(crand.Reader)
	if err != nil {
		return err
	}
	space := filepath.Join(dir, disk.NamespaceDir)
	record := disk.EncodeOwner(disk.NewOwner(tok, systemClock{}.Now()))
	return errors.Join(os.WriteFile(filepath.Join(space, disk.LockFile), record, 0o600),
		os.WriteFile(filepath.Join(space, disk.StateTemp(tok)), []byte("cut o"), 0o600))
}

func jsonOf(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// namedToken derives a token from name.
func namedToken(name string) disk.Token {
	sum := sha256.Sum256([]byte(name))
	return disk.Token(sum[:16])
}

var testEpoch = instant{Wall: time.UnixMilli(1_764_500_000_000), BootID: "11111111-2222-3333-4444-555555555555", Boot: time.Hour}

// sized returns full in an exhaustive run, and otherwise short.
func sized[T any](short, full T) T {
	if !testrun.Exhaustive() {
		return short
	}
	return full
}
