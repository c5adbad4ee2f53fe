package redistest

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

// isolatedEnv names the test that this process runs in a network namespace.
const isolatedEnv = "HOLDFAST_TEST_ISOLATED"

// A Network connects hosts that are network namespaces. The test process has a
// namespace too. It routes between the hosts and always reaches all of them.
type Network struct {
	t     *testing.T
	hosts int
	cuts  [][]string // routing rules
}

// A Host is a network namespace with one address.
type Host struct {
	IP  string
	pid string // of the process that keeps the namespace alive
}

// InNetwork repeats the current test in a child process, calls body only there,
// and returns the child's output. The machine's own network is not changed. It
// needs Linux, root, iproute2 and util-linux.
func InNetwork(t *testing.T, body func(*Network)) (output string) {
	t.Helper()
	if os.Getenv(isolatedEnv) == t.Name() {
		run(t, "sh", "-c", "ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_forward")
		body(&Network{t: t})
		return ""
	}
	testrun.StartsProcess(t)
	const probe = "ip link add one type veth peer name two && ip rule add blackhole && command -v nsenter && echo 1 >/proc/sys/net/ipv4/ip_forward"
	if out, err := exec.Command("unshare", "--net", "sh", "-c", probe).CombinedOutput(); err != nil {
		testrun.Skip(t, fmt.Sprintf("network namespaces need Linux, root and iproute2: %v: %s", err, out))
	}
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", exe, "-test.v", "-test.run="+pattern, "-test.timeout=10m")
	cmd.Env = append(os.Environ(), isolatedEnv+"="+t.Name())
	out, err := cmd.CombinedOutput()
	if err == nil && strings.Contains(string(out), "--- SKIP: "+t.Name()+" ") {
		t.Skip(string(out))
	}
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Fatalf("in its own network the test did not pass (%v):\n%s", err, out)
	}
	return string(out)
}

func run(t testing.TB, command ...string) {
	t.Helper()
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		t.Fatalf("%q: %v: %s", command, err, out)
	}
}

// AddHost adds a host that exists until the test ends.
func (n *Network) AddHost() *Host {
	t := n.t
	t.Helper()
	holder := exec.Command("unshare", "--net", "sh", "-c", "echo; read line")
	in, err := holder.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := holder.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		_ = holder.Wait() // read fails at the end of its input
	})
	if _, err := out.Read(make([]byte, 1)); err != nil { // the namespace exists
		t.Fatal(err)
	}

	n.hosts++
	link := fmt.Sprint("host", n.hosts)
	router := fmt.Sprintf("10.0.%d.1", n.hosts)
	h := &Host{IP: fmt.Sprintf("10.0.%d.2", n.hosts), pid: strconv.Itoa(holder.Process.Pid)}
	run(t, "ip", "link", "add", link, "up", "type", "veth", "peer", "name", "eth0", "netns", h.pid)
	run(t, "ip", "address", "add", router+"/24", "dev", link)
	setup := exec.Command("sh", "-ec", `ip link set lo up; ip link set eth0 up
		ip address add "$0/24" dev eth0; ip route add default via "$1"`, h.IP, router)
	h.Enter(setup)
	run(t, setup.Args...)
	return h
}

// Enter changes cmd so that it runs on h. A nil host is the test's own network.
func (h *Host) Enter(cmd *exec.Cmd) {
	if h == nil {
		return
	}
	cmd.Args = append([]string{"nsenter", "--net", "--target", h.pid, cmd.Path}, cmd.Args[1:]...)
	cmd.Path, cmd.Err = exec.LookPath("nsenter")
}

// Partition silently drops all packets between two sets of hosts.
func (n *Network) Partition(left, right []*Host) {
	n.t.Helper()
	for _, a := range left {
		for _, b := range right {
			n.cut(a, b)
			n.cut(b, a)
		}
	}
}

func (n *Network) cut(from, to *Host) {
	n.t.Helper()
	rule := []string{"from", from.IP, "to", to.IP, "blackhole"}
	run(n.t, append([]string{"ip", "rule", "add"}, rule...)...)
	n.cuts = append(n.cuts, rule)
}

// Heal ends all partitions.
func (n *Network) Heal() {
	n.t.Helper()
	for _, rule := range n.cuts {
		run(n.t, append([]string{"ip", "rule", "del"}, rule...)...)
	}
	n.cuts = nil
}
