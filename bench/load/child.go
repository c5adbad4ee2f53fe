//go:build unix

package load

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"example.com/holdfast/bench/measure"
	"example.com/holdfast/bench/peer"
)

// childEnv is the environment variable that holds a childConfig as JSON.
const childEnv = "HOLDFAST_BENCH_CHILD"

// A childConfig describes the work of one child process.
type childConfig struct {
	Peer     string
	Npm      string
	Dir      string
	First    uint64 // number of its first message
	Workload Workload
	Size     Size
}

// exitBadConfig is the exit status of a child that cannot parse its config.
const exitBadConfig = 3

var errBadConfig = errors.New("invalid child configuration")

// A childResult lists the messages that a child enqueued and received.
type childResult struct {
	Sent      span
	Delivered []uint64
}

// Child runs a trial and exits if this is a child process, and otherwise
// returns. Call it first in main and TestMain.
func Child() {
	text, ok := os.LookupEnv(childEnv)
	if !ok {
		return
	}
	switch err := runChild(context.Background(), text, os.Stdin, os.Stdout); {
	case errors.Is(err, errBadConfig):
		os.Exit(exitBadConfig)
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// runChild opens the peer, prints "ready" and waits for a line of input before
// it runs the workload, so that all children start together.
func runChild(ctx context.Context, text string, in io.Reader, out io.Writer) error {
	var o childConfig
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		return errors.Join(errBadConfig, err)
	}
	var p peer.Peer
	for _, p = range peer.All(o.Npm) {
		if p.Key == o.Peer {
			break
		}
	}
	q, err := p.Open(ctx, o.Dir)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "ready")
	if _, err := bufio.NewReader(in).ReadString('\n'); err != nil {
		return errors.Join(err, q.Close())
	}
	l := newLedger(o.First, true)
	if _, err := run(ctx, o.Workload, p, q.(peer.Claimer), l, o.Size); err != nil {
		return errors.Join(err, q.Close())
	}
	err = json.NewEncoder(out).Encode(childResult{Sent: l.sent[0], Delivered: l.deliveredNumbers()})
	return errors.Join(err, q.Close())
}

// A process is a running child.
type process struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

// startProcess re-executes this program, under the wrapper command if given,
// and waits until the child has opened the peer.
func startProcess(o childConfig, wrapper ...string) (*process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	args := append(wrapper, self)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(os.Environ(), childEnv+"="+string(text))
	cmd.Stderr = os.Stderr
	p := &process{cmd: cmd}
	p.in, err = cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.out = bufio.NewReader(stdout)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	if line, err := p.out.ReadString('\n'); line != "ready\n" {
		return nil, fmt.Errorf("a process of %s printed %q: %w", o.Peer, line, errors.Join(err, p.end()))
	}
	return p, nil
}

func (p *process) begin() error {
	_, err := io.WriteString(p.in, "go\n")
	return err
}

func (p *process) readResult() (a childResult, err error) {
	return a, json.NewDecoder(p.out).Decode(&a)
}

func (p *process) end() error {
	p.in.Close() // Wait reports any failure
	return p.cmd.Wait()
}

// processes runs the workload in concurrent child processes. It measures from
// the start signal until the last child reports. The sample's CPU time does not
// include the children's.
func (f *Fixture) processes(m measure.Meter, size Size) (sample measure.Sample, err error) {
	var list []*process
	defer func() {
		for _, p := range list {
			err = errors.Join(err, p.end())
		}
	}()
	for range f.w.Processes {
		f.children++
		p, err := startProcess(childConfig{
			Peer: f.p.Key, Npm: f.npm, Dir: f.dir, First: f.children * childNumbers, Workload: f.w, Size: size,
		})
		if err != nil {
			return sample, err
		}
		list = append(list, p)
	}
	if err := m.Start(); err != nil {
		return sample, err
	}
	for _, p := range list {
		if err := p.begin(); err != nil {
			return sample, err
		}
	}
	results := make([]childResult, len(list))
	for i, p := range list {
		results[i], err = p.readResult()
		if err != nil {
			return sample, err
		}
		sample.Messages += int(results[i].Sent.End - results[i].Sent.First)
	}
	sample, err = m.Stop(sample.Messages)
	if err != nil {
		return sample, err
	}
	return sample, f.ledger.merge(results)
}
