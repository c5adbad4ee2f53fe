//go:build unix

package holdfast

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// interopEnv names the directory whose node_modules holds the npm package and, if it
// is there, its own Node.
const interopEnv = "HOLDFAST_FS_SAFE"

// interopRandom returns a random source and logs its seed.
func interopRandom(t *testing.T) *rand.Rand {
	return rand.New(rand.NewPCG(testrun.Seed(t), 0))
}

// An interopPeer is a Node process that drives the npm package: testdata/interop/peer.mjs.
// It takes one call at a time.
type interopPeer struct {
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *bufio.Scanner
	gate   *os.File // a byte lets a paused peer go on
	mu     sync.Mutex
	paused func(what string) // called while the peer is paused
	gated  chan struct{}     // closed when the peer's end of the gate is
}

// An interopReply is what the package returned or threw.
type interopReply struct {
	OK      bool            `json:"ok"`
	Value   json.RawMessage `json:"value"`
	Code    string          `json:"code"`
	Message string          `json:"message"`

	died bool
}

func (a interopReply) String() string {
	switch {
	case a.died:
		return "died"
	case a.OK:
		return string(a.Value)
	}
	return a.Code + ": " + a.Message
}

type interopArgs map[string]any

// interopCommand returns the peer command, or skips without the npm package.
func interopCommand(t testing.TB) *exec.Cmd {
	t.Helper()
	dir, node := interopNode(t)
	cmd := exec.Command(node, "--import", "./stop.mjs", "./peer.mjs")
	cmd.Dir = filepath.Join("testdata", "interop")
	cmd.Env = append(os.Environ(), interopEnv+"="+dir, "NODE_COMPILE_CACHE="+filepath.Join(dir, "compile-cache"),
		// The steps are those of node:fs, wherever this runs.
		"FS_SAFE_NATIVE_MODE=off")
	cmd.Stderr = os.Stderr
	return cmd
}

// interopNode finds the package and a Node that is new enough for it.
func interopNode(t testing.TB) (dir, node string) {
	testrun.NeedFull(t, "starts Node hundreds of times")
	t.Helper()
	if raceDetector() {
		t.Skip("runs mostly in Node, so the race detector adds nothing")
	}
	const install = "run .ci/npm DIR (or make interop) and set " + interopEnv + "=DIR"
	dir = os.Getenv(interopEnv)
	if dir == "" {
		skip(t, "the npm package is not installed: "+install)
	}
	if _, err := os.Stat(filepath.Join(dir, "node_modules", "@openclaw", "fs-safe", "package.json")); err != nil {
		skip(t, fmt.Sprintf("no npm package in %s: %v: %s", dir, err, install))
	}
	node = filepath.Join(dir, "node_modules", "node", "bin", "node")
	if _, err := os.Stat(node); err != nil {
		node = "node"
	}
	version, err := exec.Command(node, "--version").Output()
	if err != nil {
		skip(t, "no Node: "+err.Error()+": "+install)
	}
	major, _, _ := strings.Cut(strings.TrimPrefix(string(version), "v"), ".")
	if n, err := strconv.Atoi(major); err != nil || n < 22 {
		skip(t, fmt.Sprintf("%s is Node %s; the package needs 22 or newer: %s", node, strings.TrimSpace(string(version)), install))
	}
	return dir, node
}

// newInteropPeer starts a peer. It ends with the test.
func newInteropPeer(t testing.TB) *interopPeer { return startInteropPeer(t, interopCommand(t)) }

func startInteropPeer(t testing.TB, cmd *exec.Cmd) *interopPeer {
	t.Helper()
	p := &interopPeer{cmd: cmd, gated: make(chan struct{})}
	in, err := cmd.StdinPipe()
	mustDo(t, err)
	out, err := cmd.StdoutPipe()
	mustDo(t, err)
	goRead, goWrite, err := os.Pipe()
	mustDo(t, err)
	pauseRead, pauseWrite, err := os.Pipe()
	mustDo(t, err)
	cmd.ExtraFiles = []*os.File{goRead, pauseWrite} // descriptors 3 and 4
	mustDo(t, cmd.Start())
	mustDo(t, goRead.Close())
	mustDo(t, pauseWrite.Close())
	p.in, p.gate = in, goWrite
	p.out = bufio.NewScanner(out)
	p.out.Buffer(nil, 64<<20)
	go p.watch(pauseRead)
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()
		<-p.gated
		goWrite.Close()
	})
	return p
}

// watch runs the callback at each pause.
func (p *interopPeer) watch(notices *os.File) {
	defer close(p.gated)
	defer notices.Close()
	for lines := bufio.NewScanner(notices); lines.Scan(); {
		p.mu.Lock()
		do := p.paused
		p.mu.Unlock()
		if do != nil {
			do(lines.Text())
		}
		if _, err := p.gate.Write([]byte{'g'}); err != nil {
			return // it is dead
		}
	}
}

// whilePaused sets the pause callback.
func (p *interopPeer) whilePaused(do func(what string)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.paused = do
}

// send begins a call.
func (p *interopPeer) send(t testing.TB, method string, args interopArgs) {
	t.Helper()
	line := interopArgs{"method": method}
	for k, v := range args {
		line[k] = v
	}
	text, err := json.Marshal(line)
	mustDo(t, err)
	if _, err := p.in.Write(append(text, '\n')); err != nil {
		t.Fatalf("%s: %v", method, err)
	}
}

// reply waits for the call's result.
func (p *interopPeer) reply(t testing.TB) (a interopReply) {
	t.Helper()
	if !p.out.Scan() {
		mustDo(t, p.out.Err())
		_ = p.cmd.Wait()
		return interopReply{died: true}
	}
	mustDo(t, json.Unmarshal(p.out.Bytes(), &a))
	return a
}

func (p *interopPeer) call(t testing.TB, method string, args interopArgs) interopReply {
	t.Helper()
	p.send(t, method, args)
	return p.reply(t)
}

// must is a call that succeeds. Its value goes into v, unless that is nil.
func (p *interopPeer) must(t testing.TB, method string, args interopArgs, v any) {
	t.Helper()
	a := p.call(t, method, args)
	if !a.OK {
		t.Fatalf("%s %v: %v", method, args, a)
	}
	if v != nil {
		mustDo(t, json.Unmarshal(a.Value, v))
	}
}

// TestInteropVersions logs the Node and npm package versions.
func TestInteropVersions(t *testing.T) {
	p := newInteropPeer(t)
	var v struct{ Node, Package string }
	p.must(t, "version", nil, &v)
	if v.Package != "0.26.7" {
		t.Errorf("the package is %s, want 0.26.7, which docs/format-v1.md describes", v.Package)
	}
	t.Logf("@openclaw/fs-safe %s on Node %s", v.Package, v.Node)
}
