package top

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/internal/crashtest/sandbox"
	"example.com/holdfast/internal/crashtest/testrun"
)

// A tmux is a real terminal: tmux with a server of its own.
type tmux struct {
	t      *testing.T
	socket string
}

func newTmux(t *testing.T, width, height int) *tmux {
	t.Helper()
	if _, err := exec.LookPath("tmux"); err != nil {
		testrun.Skip(t, "needs tmux")
	}
	dir, err := os.MkdirTemp("", "holdfast-tmux-") // socket paths must be short
	if err != nil {
		t.Fatal(err)
	}
	m := &tmux{t, filepath.Join(dir, "s")}
	t.Cleanup(func() {
		_ = exec.Command("tmux", "-S", m.socket, "kill-server").Run() // it may have ended with its shell
		os.RemoveAll(dir)
	})
	m.do("-f", "/dev/null", "new-session", "-d", "-x", strconv.Itoa(width), "-y", strconv.Itoa(height), "env", "-u", "NO_COLOR", "PS1=ready$", "sh")
	m.wait("ready$")
	return m
}

func (m *tmux) do(args ...string) string {
	m.t.Helper()
	out, err := exec.Command("tmux", append([]string{"-u", "-S", m.socket}, args...)...).CombinedOutput()
	if err != nil {
		m.t.Fatalf("tmux %q: %v\n%s", args, err, out)
	}
	return string(out)
}

func (m *tmux) screen() string { return m.do("capture-pane", "-p") }

// wait waits until each text is on the screen.
func (m *tmux) wait(texts ...string) string {
	m.t.Helper()
	screen := ""
	defer func() {
		if m.t.Failed() {
			m.t.Logf("the screen:\n%s", screen)
		}
	}()
	clitest.Within(m.t, "on the screen: "+strings.Join(texts, ", "), func() bool {
		screen = m.screen()
		for _, text := range texts {
			if !strings.Contains(screen, text) {
				return false
			}
		}
		return true
	})
	return screen
}

// Checks drawing and keys in a phone-sized terminal, and that every exit
// restores the terminal.
func TestTopInATerminal(t *testing.T) {
	switch {
	case testing.Short():
		t.Skip("runs tmux for several seconds")
	case testrun.RaceDetector():
		t.Skip("bubbletea has a data race between closing and reading its input on exit")
	}
	s := clitest.NewStore(t)
	s.Must("fail", s.Claimed("mail", "bad", "none").Receipt, "--error", hostileText)
	s.Must("enqueue", "mail", "1", "--id", "next")
	m := newTmux(t, 40, 20)
	pidFile := filepath.Join(t.TempDir(), "pid")
	exits := []string{"q", "TERM", "C-c", "INT"}
	if !testrun.Full() || testrun.RaceDetector() {
		exits = exits[:2]
	}
	for _, out := range exits {
		before := m.settings()
		m.do("send-keys", topUnder(s.Dir, "1", pidFile), "Enter")
		m.wait("[1:queues]", "> mail", "? help")
		if got := m.do("display", "-p", "#{alternate_on}"); got != "1\n" {
			t.Errorf("%s: not on the alternate screen: %s", out, got)
		}
		if out == "q" {
			s.Must("enqueue", "other", "1")
			m.wait("other") // automatic refresh
			m.do("send-keys", "3")
			m.wait("\\u001b]0")
			m.do("send-keys", "d")
			m.wait("[y/N]")
			m.do("send-keys", "y")
			m.wait("purged mail bad", "no failed messages")
			m.do("resize-window", "-x", "80", "-y", "24")
			m.wait("filter")
		}
		switch out {
		case "TERM", "INT":
			if err := unix.Kill(m.pid(pidFile), map[string]unix.Signal{"TERM": unix.SIGTERM, "INT": unix.SIGINT}[out]); err != nil {
				t.Fatal(err)
			}
		default:
			m.do("send-keys", out)
		}
		m.wait("code=0=")
		if got := m.do("display", "-p", "#{alternate_on} #{cursor_flag}"); got != "0 1\n" {
			t.Errorf("%s: alternate screen and cursor: %s", out, got)
		}
		if after := m.settings(); after != before {
			t.Errorf("%s: the terminal was\n%+v\nand is\n%+v", out, before, after)
		}
	}
	if st := clitest.Decode[status.Line](t, s.Must("status", "--json")); st.Queues["mail"].Counters.Purged != 1 {
		t.Errorf("%+v", st.Queues["mail"])
	}
}

// top makes no system call that Android forbids.
func TestTopUnderTheAndroidFilter(t *testing.T) {
	sandbox.Need(t)
	if testing.Short() {
		t.Skip("starts tmux")
	}
	s := clitest.NewStore(t)
	s.Must("enqueue", "mail", "1")
	m := newTmux(t, 80, 24)
	m.do("send-keys", topUnder(s.Dir, clitest.Confined, filepath.Join(t.TempDir(), "pid")), "Enter")
	m.wait("> mail")
	m.do("send-keys", "p")
	m.wait("[y/N]")
	m.do("send-keys", "y")
	m.wait("paused mail")
	m.do("send-keys", "q")
	m.wait("code=0=")
}

// topUnder returns a shell command that runs top under a filter and prints its
// exit code.
func topUnder(dir, filter, pidFile string) string {
	line := "echo $$ >" + display.ShellQuote(pidFile) + "; exec env " + clitest.AsCommand + "=" + filter + " HOLDFAST_DIR=" + display.ShellQuote(dir) + " " + display.ShellQuote(os.Args[0]) + " top --interval 100ms"
	return "clear; sh -c " + display.ShellQuote(line) + "; echo code=$?="
}

func (m *tmux) pid(file string) int {
	m.t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		m.t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		m.t.Fatal(err)
	}
	return pid
}

// settings returns the terminal's settings.
func (m *tmux) settings() unix.Termios {
	m.t.Helper()
	f, err := os.OpenFile(strings.TrimSpace(m.do("display", "-p", "#{pane_tty}")), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		m.t.Fatal(err)
	}
	defer f.Close()
	s, err := unix.IoctlGetTermios(int(f.Fd()), unix.TCGETS)
	if err != nil {
		m.t.Fatal(err)
	}
	return *s
}

// A suggested command has a redacted URL, and asks for the full one.
func TestTopAsksForHiddenCredentials(t *testing.T) {
	testrun.StartsProcess(t)
	m := newTmux(t, 200, 20)
	for _, try := range [][2]string{{"redis://:pw@127.0.0.1:1?probe=1", `parameter "probe"`}, {"redis://:pw@other", "HOLDFAST_STORE"}} {
		m.do("send-keys", "clear; "+clitest.AsCommand+"=1 "+display.ShellQuote(os.Args[0])+" top --store 'redis://xxxxx@127.0.0.1:1?probe=1'; echo code=$?=", "Enter")
		clitest.Within(t, "the prompt", func() bool { return strings.HasSuffix(strings.TrimSpace(m.screen()), "password:") })
		m.do("send-keys", try[0], "Enter")
		m.wait(try[1], "code=2=")
	}
}
