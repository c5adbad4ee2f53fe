//go:build unix

package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
)

var killRounds = flag.Int("kill.rounds", 6, "how often TestKillAtRandom kills a process, by each route")

func init() { roles["work until killed"] = workUntilKilled }

// killNote is a child's log line for the start or result of a call.
type killNote struct {
	N       int
	ID      string
	Call    string // "" in an answer
	Payload string // of the claim, or to be written
	New     string // of a migration
}

func (n killNote) move() crashMove {
	switch n.Call {
	case "put":
		return movePut(n.Payload)
	case "load":
		return moveAny(moveLoad)
	case "ack":
		return moveEnd(n.Payload)
	case "fail":
		// Fail has no effect if the failed name is taken.
		return moveAny(moveFail(n.Payload))
	case "migrate":
		return moveMigrate(n.Payload, n.New)
	}
	panic("no move " + n.Call)
}

// killed is the child process, which runs a producer and a consumer.
type killed struct {
	s     *Store
	round string
	mu    sync.Mutex
	n     int
}

var killIDs = []string{"a", "b", "c"}

// begin logs a call in one atomic write.
func (w *killed) begin(n killNote) killNote {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.n++
	n.N = w.n
	w.print(n)
	return n
}

func (w *killed) end(n killNote) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n.Call = ""
	w.print(n)
}

func (w *killed) print(n killNote) {
	b, err := json.Marshal(n)
	if err != nil {
		panic(err)
	}
	fmt.Fprintf(os.Stdout, "%s\n", b)
}

func (w *killed) payload() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.n++
	return fmt.Sprintf(`"%s %d"`, w.round, w.n)
}

func (w *killed) produce(rng *rand.Rand) error {
	for {
		n := w.begin(killNote{ID: killIDs[rng.IntN(len(killIDs))], Call: "put", Payload: w.payload()})
		if _, err := w.s.Enqueue(context.Background(), n.ID, []byte(n.Payload)); err != nil {
			return err
		}
		w.end(n)
	}
}

func (w *killed) consume(rng *rand.Rand) error {
	ctx := context.Background()
	for {
		n := w.begin(killNote{ID: killIDs[rng.IntN(len(killIDs))], Call: "load"})
		m := killNote{ID: n.ID}
		c, err := w.s.Load(ctx, n.ID, &LoadOptions{Migrate: func(_ context.Context, _ string, old []byte) ([]byte, error) {
			n.Payload = string(old)
			w.end(n)
			if rng.IntN(4) > 0 {
				return nil, nil
			}
			m = w.begin(killNote{ID: n.ID, Call: "migrate", Payload: string(old), New: w.payload()})
			return []byte(m.New), nil
		}})
		if errors.Is(err, ErrNotFound) {
			w.end(n)
			continue
		}
		if err != nil {
			return err
		}
		if m.N > 0 {
			w.end(m)
		}
		end, call := w.s.Ack, "ack"
		if rng.IntN(3) == 0 {
			end, call = w.s.Fail, "fail"
		}
		n = w.begin(killNote{ID: n.ID, Call: call, Payload: string(c.Payload)})
		if err := end(ctx, c); err != nil && !errors.Is(err, ErrAlreadyExists) {
			return err
		}
		w.end(n)
		if err := c.Close(); err != nil {
			return err
		}
	}
}

// workUntilKilled takes both directories, a route, the name of the round and a seed.
func workUntilKilled(args []string) error {
	route, err1 := strconv.Atoi(args[2])
	seed, err2 := strconv.ParseUint(args[4], 10, 64)
	s, err := Open(args[0], &Options{FailedDir: args[1], ClaimBy: Route(route)})
	if err := errors.Join(err1, err2, err); err != nil {
		return err
	}
	w := &killed{s: s, round: args[3]}
	ended := make(chan error)
	go func() { ended <- w.produce(rand.New(rand.NewPCG(seed, 1))) }()
	go func() { ended <- w.consume(rand.New(rand.NewPCG(seed, 2))) }()
	return <-ended // it does not end otherwise
}

// After a random SIGKILL, completed calls have taken effect exactly once and
// unfinished ones atomically or not at all. Rounds alternate routes.
func TestKillAtRandom(t *testing.T) {
	t.Parallel()
	rng := rand.New(rand.NewPCG(testrun.Seed(t), 0))
	p := realPlace(t)
	may := map[string]*crashOracle{}
	for _, id := range killIDs {
		may[id] = newOracle(crashState{})
	}
	acknowledged, stale := 0, 0
	for round := range 2 * *killRounds {
		c := start(t, "work until killed", p.queue, p.failed, fmt.Sprint(round%2), fmt.Sprint("round ", round), fmt.Sprint(rng.Uint64()))
		lines := c.KillAtRandom(t, rng, 60, 1<<13)
		for _, line := range lines {
			var n killNote
			if err := json.Unmarshal([]byte(line), &n); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			key := fmt.Sprintf("%d of round %d", n.N, round)
			switch _, open := may[n.ID].keys[key]; {
			case n.Call != "":
				may[n.ID].begin(key, n.move())
			case !open:
				t.Fatalf("%q does not match a call in progress", line)
			default:
				acknowledged++
				may[n.ID].acknowledged(key, n.postcondition(lines))
			}
		}
		stale += afterKill(t, p, bothRoutes[(round+1)%2], may, lines)
	}
	t.Logf("%d rounds, %d calls returned, %d stale locks", 2**killRounds, acknowledged, stale)
}

// postcondition returns the constraint that a call's result puts on the state.
func (n killNote) postcondition(lines []string) func(crashState) bool {
	for _, line := range lines {
		var begun killNote
		if json.Unmarshal([]byte(line), &begun) == nil && begun.N == n.N && begun.Call == "load" {
			return claims(n.Payload)
		}
	}
	return nil
}

// afterKill recovers and checks each ID, then resets its oracle.
func afterKill(t *testing.T, p crashPlace, route Route, may map[string]*crashOracle, lines []string) (stale int) {
	t.Helper()
	s, err := Open(p.queue, p.options(fsguard.OS(), route, time.Now()))
	mustDo(t, err)
	defer s.Close()
	for _, id := range killIDs {
		if _, exists, err := lstat(s.queue.dir, namesOf(id).lock); err != nil {
			t.Fatal(err)
		} else if exists {
			stale++
		}
		mustDo(t, operator(s, id))
		if err := s.transfer(t.Context(), id, recoverOnly); err != nil {
			t.Fatalf("%s: recovery: %v", id, err)
		}
		got, err := readState(s, id)
		mustDo(t, err)
		if !slices.Contains(may[id].states(), got) {
			t.Fatalf("%s: found\n  %v\nwant one of\n%v\nafter\n%s", id, got, may[id], strings.Join(lines, "\n"))
		}
		if got.failed != "" { // free the name for the next round
			mustDo(t, os.Remove(filepath.Join(p.failed, namesOf(id).failed())))
			got.failed = ""
		}
		may[id] = newOracle(got)
	}
	b, err := s.LoadPending(t.Context(), &BatchOptions{TempMaxAge: time.Minute})
	if err != nil || len(b.Skipped) > 0 {
		t.Fatalf("%v, %v", b, err)
	}
	for _, c := range b.Claims {
		o := may[c.ID]
		o.begin("batch", moveLoad)
		o.acknowledged("batch", claims(string(c.Payload)))
		if len(o.may) != 1 {
			t.Fatalf("%s: loaded %s: %v", c.ID, c.Payload, o)
		}
		mustDo(t, c.Close())
	}
	mustDo(t, checkNoLeftovers(s))
	return stale
}
