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
	"sync"
	"syscall"
)

//go:embed npm.mjs
var npmScript string

// An npmCall is a request to npm.mjs.
type npmCall struct {
	N     uint64          `json:"n"`
	Op    string          `json:"op"`
	Dir   string          `json:"dir,omitempty"`
	Name  string          `json:"name,omitempty"`
	Entry json.RawMessage `json:"entry,omitempty"`
}

type npmResponse struct {
	N      uint64          `json:"n"`
	Result json.RawMessage `json:"result"`
	Error  string          `json:"error"`
}

// An npmProcess is a Node process running npm.mjs. Calls may be concurrent.
type npmProcess struct {
	cmd   *exec.Cmd
	stdin io.WriteCloser
	ended chan struct{} // closed when listen returns

	mu      sync.Mutex
	n       uint64
	waiting map[uint64]chan npmResponse // nil after the output ends
}

var errNpmEnded = errors.New("the Node process has ended")

// startNpm starts Node and waits for the package to load. It runs in pkg
// because an inline module resolves imports from the working directory.
func startNpm(pkg string) (*npmProcess, error) {
	cmd := exec.Command(npmNode(pkg), "--input-type=module", "-e", npmScript)
	cmd.Dir = pkg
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
	p := &npmProcess{cmd: cmd, stdin: stdin, ended: make(chan struct{}), waiting: map[uint64]chan npmResponse{}}
	lines := bufio.NewReader(stdout)
	line, err := lines.ReadString('\n')
	go p.listen(lines)
	if err != nil || line != "ready\n" {
		return nil, fmt.Errorf("the Node process said %q: %w", line, errors.Join(err, p.stop()))
	}
	return p, nil
}

// listen dispatches responses to their callers.
func (p *npmProcess) listen(lines io.Reader) {
	defer close(p.ended)
	d := json.NewDecoder(lines)
	for {
		var a npmResponse
		err := d.Decode(&a)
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
func (p *npmProcess) roundTrip(call npmCall, result any) error {
	response := make(chan npmResponse, 1)
	p.mu.Lock()
	if p.waiting == nil {
		p.mu.Unlock()
		return errNpmEnded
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
		return errNpmEnded
	case a.Error != "":
		return fmt.Errorf("the npm package: %s", a.Error)
	case result == nil:
		return nil
	}
	return json.Unmarshal(a.Result, result)
}

// stop closes the process's input and waits for it to exit.
func (p *npmProcess) stop() error {
	err := p.stdin.Close()
	<-p.ended
	return errors.Join(err, p.cmd.Wait())
}
