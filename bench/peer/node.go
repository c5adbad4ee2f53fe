//go:build unix

package peer

import (
	"bufio"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
)

//go:embed node.mjs
var nodeScript string

// A nodeCall is a request to node.mjs.
type nodeCall struct {
	N     uint64          `json:"n"`
	Op    string          `json:"op"`
	Dir   string          `json:"dir,omitempty"`
	Name  string          `json:"name,omitempty"`
	Entry json.RawMessage `json:"entry,omitempty"`

	Port        string    `json:"port,omitempty"`
	Concurrency int       `json:"concurrency,omitempty"`
	Payloads    [][]byte  `json:"payloads,omitempty"`
	Messages    []Message `json:"messages,omitempty"`
}

type nodeResponse struct {
	N      uint64          `json:"n"`
	Result json.RawMessage `json:"result"`
	Error  string          `json:"error"`

	Delivery []byte `json:"delivery"` // set in a line that answers no request
}

// A node is a Node process running node.mjs. Calls may be concurrent.
type node struct {
	cmd   *exec.Cmd
	stdin io.WriteCloser
	ended chan struct{} // closed when listen returns

	onDelivery atomic.Pointer[func([]byte)] // set before the script may deliver

	mu      sync.Mutex
	n       uint64
	waiting map[uint64]chan nodeResponse // nil after the output ends
}

var errNodeExited = errors.New("the Node process has exited")

// startNode runs script, which defines the calls, and waits for it to load. Its
// imports are resolved from the subdirectory dir of pkg.
func startNode(pkg, dir, script string) (*node, error) {
	cmd := exec.Command(npmNode(pkg), "--input-type=module", "-e", script+nodeScript)
	cmd.Dir = filepath.Join(pkg, dir)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // shield Node from Ctrl-C
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &node{cmd: cmd, stdin: stdin, ended: make(chan struct{}), waiting: map[uint64]chan nodeResponse{}}
	lines := bufio.NewReader(stdout)
	line, err := lines.ReadString('\n')
	go p.listen(lines)
	if err != nil || line != "ready\n" {
		return nil, fmt.Errorf("the Node process printed %q: %w", line, errors.Join(err, p.stop()))
	}
	return p, nil
}

// listen dispatches responses to their callers.
func (p *node) listen(lines io.Reader) {
	defer close(p.ended)
	d := json.NewDecoder(lines)
	for {
		var a nodeResponse
		err := d.Decode(&a)
		if a.Delivery != nil {
			(*p.onDelivery.Load())(a.Delivery)
			continue
		}
		p.mu.Lock()
		if err != nil {
			for _, c := range p.waiting {
				close(c)
			}
			p.waiting = nil
			p.mu.Unlock()
			return
		}
		if c := p.waiting[a.N]; c != nil {
			delete(p.waiting, a.N)
			c <- a
		}
		p.mu.Unlock()
	}
}

// roundTrip sends a request and decodes its result.
func (p *node) roundTrip(call nodeCall, result any) error {
	response := make(chan nodeResponse, 1)
	p.mu.Lock()
	if p.waiting == nil {
		p.mu.Unlock()
		return errNodeExited
	}
	p.n++
	call.N = p.n
	line, err := json.Marshal(call)
	if err == nil {
		p.waiting[call.N] = response
		_, err = p.stdin.Write(append(line, '\n'))
	}
	p.mu.Unlock()
	if err != nil {
		return err
	}
	a, ok := <-response
	switch {
	case !ok:
		return errNodeExited
	case a.Error != "":
		return fmt.Errorf("node: %s", a.Error)
	case result == nil:
		return nil
	}
	return json.Unmarshal(a.Result, result)
}

// stop closes the process's input and waits for it to exit.
func (p *node) stop() error {
	err := p.stdin.Close()
	<-p.ended
	return errors.Join(err, p.cmd.Wait())
}
