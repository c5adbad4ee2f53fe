//go:build unix

package migrate

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/filestore"
	v1 "example.com/holdfast/v1"
	v2 "example.com/holdfast/v2"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
)

func TestMain(m *testing.M) {
	testrun.Main(m, map[string]func(args []string) error{"die at a step": runChild})
}

var operations = map[string]func(ctx context.Context, st *v2.Store, o Options) error{
	"import": func(ctx context.Context, st *v2.Store, o Options) error {
		_, err := Import(ctx, st, o)
		return err
	},
	"abandon": func(ctx context.Context, st *v2.Store, o Options) error {
		_, err := Abandon(ctx, st, o)
		return err
	},
	"remove": func(ctx context.Context, st *v2.Store, o Options) error {
		_, err := RemoveSource(ctx, st, o)
		return err
	},
}

// runChild runs in a subprocess. Its arguments are the fixture, the operation
// and the step after which it kills itself (0: never).
func runChild(args []string) error {
	dir, call := args[0], args[1]
	diesAt, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	ctx := context.Background()
	s := &fixture{dir: dir, from: dir + "/queue", fails: dir + "/failed", store: dir + "/store"}
	st, err := v2.Open(ctx, s.store, nil)
	if err != nil {
		return err
	}
	o := s.options()
	o.RemoveLocks, o.batch = []string{staleLock}, 4
	n := 0
	o.step = func(step string) {
		fmt.Println(step) // the parent may kill us at any time after any line
		if n++; n == diesAt {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {}
		}
	}
	return errors.Join(operations[call](ctx, st, o), st.Close())
}

func (s *fixture) child(call string, diesAt int) *exec.Cmd {
	return testrun.RoleCommand(s.t, "die at a step", s.dir, call, strconv.Itoa(diesAt))
}

// diesAt runs an operation in a process that kills itself at a step. It returns
// the last step reached and whether the operation finished first.
func (s *fixture) diesAt(call string, n int) (last string, ended bool) {
	s.t.Helper()
	out, err := s.child(call, n).Output()
	steps := strings.Fields(strings.ReplaceAll(strings.TrimSpace(string(out)), " ", "-"))
	if len(steps) > 0 {
		last = steps[len(steps)-1]
	}
	if err == nil {
		return last, true
	}
	if testrun.KilledBy(err) == 0 {
		s.t.Fatalf("%s until step %d: %v", call, n, err)
	}
	return last, false
}

// populate extends mixed with several batches of entries and a stale lock.
func (s *fixture) populate() {
	s.t.Helper()
	s.mixed()
	for i := range 10 {
		s.put(v1.EntryPending, fmt.Sprintf("m%d", i), fmt.Sprint(i), 100+i)
	}
	must(s.t, os.WriteFile(s.from+"/"+staleLock, []byte("{"), 0o600))
}

// An import that is killed after any step resumes without losing or duplicating
// messages. A message acked after the import closed does not come back.
func TestKilledAtEachStep(t *testing.T) {
	ctx := context.Background()
	seen := map[string]bool{}
	for n := 1; ; n++ {
		s := newFixture(t, t.TempDir())
		s.populate()
		step, ended := s.diesAt("import", n)
		seen[step] = true
		if ended {
			break
		}
		st := s.open()
		all, err := filestore.Of(st).Imports(ctx)
		must(t, err)
		if step == "closed" || step == "noted" {
			d, err := st.Load(ctx, "mail", "d", queue.LoadOptions{})
			must(t, err, st.Ack(ctx, d.Receipt))
			delete(s.want, "claimed/d")
		} else {
			if len(all) > 0 && all[0].Closed {
				t.Errorf("killed after %s: closed already", step)
			}
			if c, err := st.Claim(ctx, "mail", queue.ClaimOptions{}); err == nil && len(c.Deliveries) > 0 {
				t.Errorf("killed after %s: claimed from an unfinished import", step)
			}
		}
		o := s.options()
		o.RemoveLocks = []string{staleLock}
		rep, err := Import(ctx, st, o)
		switch {
		case step == "noted":
			if !errors.Is(err, ErrClosedSource) {
				t.Errorf("killed after %s: %v", step, err)
			}
		case err != nil || !rep.Closed:
			t.Errorf("killed after %s, run again: %+v, %v", step, rep, err)
		}
		if diff := diffMessages(s.holds(st), s.want); diff != "" {
			t.Errorf("killed after %s, run again:\n%s", step, diff)
		}
		must(t, st.Close())
		s.verify()
	}
	for _, step := range []string{"surveyed", "unlocked", "recovered", "synced", "checked", "marked", "failed-marked", "import-open", "added", "compared", "closed", "noted"} {
		if !seen[step] {
			t.Errorf("the child was not killed after %s", step)
		}
	}
}

// An import finishes although it is repeatedly killed at random moments.
func TestKilledAtRandomMoments(t *testing.T) {
	rng := rand.New(rand.NewPCG(testrun.Seed(t), 0))
	ctx := context.Background()
	for range 6 {
		s := newFixture(t, t.TempDir())
		s.populate()
		for try := 0; ; try++ {
			cmd := s.child("import", 0)
			out, err := cmd.StdoutPipe()
			must(t, err, cmd.Start())
			// The child keeps running, so the kill lands at an arbitrary point.
			lines := bufio.NewScanner(out)
			for left := rng.IntN(14); left > 0 && lines.Scan(); left-- {
			}
			_ = cmd.Process.Kill()
			_, _ = io.Copy(io.Discard, out)
			_ = cmd.Wait()
			if cmd.ProcessState.Success() || try == 4 {
				break
			}
		}
		st := s.open()
		o := s.options()
		o.RemoveLocks = []string{staleLock}
		if locked := leftoverLocks(t, s); locked != nil {
			o.RemoveLocks = append(o.RemoveLocks, locked...) // of the processes that we killed
		}
		if _, err := Import(ctx, st, o); err != nil && !errors.Is(err, ErrClosedSource) {
			t.Fatal(err)
		}
		if diff := diffMessages(s.holds(st), s.want); diff != "" {
			t.Error(diff)
		}
		must(t, st.Close())
		s.verify()
	}
}

// leftoverLocks returns the transfer locks that killed importers left.
func leftoverLocks(t *testing.T, s *fixture) (names []string) {
	src, err := v1.OpenSource(s.from, nil)
	must(t, err)
	defer src.Close()
	v, err := src.Survey()
	must(t, err)
	for _, l := range v.Locks {
		names = append(names, l.File)
	}
	return names
}

// If Abandon is killed before it removes the markers, either Abandon or Import
// can follow.
func TestAbandonIsKilled(t *testing.T) {
	ctx := context.Background()
	for name, c := range map[string]struct {
		steps int
		last  string
		next  string
	}{
		"before the markers, and run again":         {1, "abandoned", "abandon"},
		"before the markers, and imported instead":  {1, "abandoned", "import"},
		"between the markers, and run again":        {2, "failed-unmarked", "abandon"},
		"between the markers, and imported instead": {2, "failed-unmarked", "import"},
	} {
		next := c.next
		t.Run(name, func(t *testing.T) {
			s := newFixture(t, t.TempDir())
			s.mixed()
			st := s.open()
			o := s.options()
			part, cut := context.WithCancel(ctx)
			o.step = func(step string) {
				if step == "added" {
					cut()
				}
			}
			if _, err := Import(part, st, o); !errors.Is(err, context.Canceled) {
				t.Fatal(err)
			}
			must(t, st.Close())
			if step, ended := s.diesAt("abandon", c.steps); ended || step != c.last {
				t.Fatalf("died at %s, ended %v", step, ended)
			}
			again := s.open()
			if got := s.holds(again); len(got) > 0 {
				t.Errorf("left %v", got)
			}
			must(t, operations[next](ctx, again, s.options()))
			if next == "abandon" {
				must(t, operations["import"](ctx, again, s.options()))
			}
			if diff := diffMessages(s.holds(again), s.want); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// RemoveSource is killed after each file and run again.
func TestRemovalIsKilled(t *testing.T) {
	ctx := context.Background()
	s := newFixture(t, t.TempDir())
	s.mixed()
	st := s.open()
	_, err := Import(ctx, st, s.options())
	must(t, err, st.Close())
	for tries := 0; ; tries++ {
		if _, ended := s.diesAt("remove", 1+tries); ended {
			if tries < 3 {
				t.Errorf("only %d processes were killed", tries)
			}
			break
		}
		if tries == 3 {
			if _, ended := s.diesAt("remove", 0); !ended {
				t.Error("the removal did not finish")
			}
			break
		}
	}
	if got, want := s.names(s.from)+" and "+s.names(s.fails), ".fs-safe-retirements .holdfast-import README done.delivered x.1.2.tmp ä.json and .holdfast-import"; got != want {
		t.Errorf("left %q, want %q", got, want)
	}
}
