package conn

import (
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

func wantLibraries(t *testing.T, s *redistest.Server, want int) {
	t.Helper()
	if got := len(s.Must(t, "FUNCTION", "LIST").([]any)); got != want {
		t.Errorf("%s has %d libraries, want %d", s.Addr, got, want)
	}
}

// wantFunction checks that f needs neither EVAL nor FUNCTION LOAD.
func wantFunction(t *testing.T, s *redistest.Server, f func()) {
	t.Helper()
	s.Must(t, "CONFIG", "RESETSTAT")
	f()
	if s.Info("cmdstat_fcall") == "" || s.Info("cmdstat_evalsha") != "" || s.Info("cmdstat_function|load") != "" {
		t.Errorf("want only FCALL, got %v", s.Must(t, "INFO", "COMMANDSTATS"))
	}
}

func mustRead(t *testing.T, c *Conn, want int64) {
	t.Helper()
	reply, err := c.Read(t.Context(), add(c, 0))
	if got, _ := reply.ToInt64(); err != nil || got != want {
		t.Fatalf("reading: got %d, %v; want %d", got, err, want)
	}
}

func TestLibraryIsLoadedByChanges(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{})
	c := open(t, s.URL("s"))
	wantFunction(t, s, func() {
		mustAdd(t, c, 1, 2)
		mustRead(t, c, 2)
	})

	s.Must(t, "FUNCTION", "FLUSH")
	mustRead(t, c, 2)
	wantLibraries(t, s, 0)
	mustAdd(t, c, 1, 3)
	wantLibraries(t, s, 1)

	s.Kill()
	if err := s.Restart(); err != nil {
		t.Fatal(err)
	}
	wantFunction(t, s, func() { mustAdd(t, c, 1, 4) })
}

func TestFunctionsAreUnavailable(t *testing.T) {
	t.Parallel()
	for _, config := range []string{
		"user default on nopass ~* &* +@all -fcall",
		"user default on nopass ~* &* +@all -function|load",
		`rename-command FCALL ""`,
		`rename-command FUNCTION ""`,
	} {
		s := redistest.Start(t, redistest.Options{Config: []string{config}})
		c := open(t, s.URL("s"))
		s.Must(t, "CONFIG", "RESETSTAT")
		mustAdd(t, c, 1, 2)
		if s.Info("cmdstat_fcall") != "" {
			t.Errorf("%s: the second call tried a function again", config)
		}
		mustRead(t, c, 2)
	}
}

func TestLibraryNeedsNoEval(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{Config: []string{"user u on >p ~* &* +@all -function -eval -evalsha"}})
	open(t, s.URL("s"))
	c, err := tryOpen(t, "redis://u:p@"+s.Addr+"?store=s&timeout=1m")
	if err != nil {
		t.Fatal(err)
	}
	mustAdd(t, c, 1, 2)
}

func TestFlagsOfFunctionsAndScripts(t *testing.T) {
	t.Parallel()
	for _, loaded := range []bool{true, false} {
		s := redistest.Start(t, redistest.Options{})
		c := open(t, s.URL("s"))
		if !loaded {
			s.Must(t, "FUNCTION", "FLUSH") // and a full server loads nothing
		}
		s.Must(t, "CONFIG", "SET", "maxmemory", "1")
		wantError(t, failToAdd(t, c, 10), queue.ErrFull, "maxmemory")
		drain := add(c, 1)
		drain.AllowOOM = true
		if _, err := c.Mutate(t.Context(), drain); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Read(t.Context(), add(c, 10)); err == nil {
			t.Error("a read has written")
		}
		mustRead(t, c, 2)

		s.Must(t, "CONFIG", "SET", "maxmemory", "0")
		c.current.Load().evalUntil.Store(nil) // as after libraryRetry
		mustAdd(t, c, 1, 3)
		wantLibraries(t, s, 1)
	}
}

func TestTwoVersionsOfALibrary(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{})
	c := open(t, s.URL("s"))
	subtract := add(c, 1)
	subtract.Script = NewLibrary(strings.Replace(counterSource, "INCRBY", "DECRBY", 1))
	alternate := func() {
		if _, err := c.Mutate(t.Context(), subtract); err != nil {
			t.Fatal(err)
		}
		mustAdd(t, c, 1, 1)
	}
	alternate()
	wantFunction(t, s, alternate)
	wantLibraries(t, s, 2)
}

func TestAtMostOnceWithoutTheLibrary(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{})
	p := redistest.NewProxy(t, s.Addr)
	c := open(t, p.URL("s"))

	// The lost reply is "Function not found".
	s.Must(t, "FUNCTION", "FLUSH")
	cut := p.CutReply()
	mustAdd(t, c, 1, 2)
	<-cut

	// A call that had no function when it was sent finds one when it arrives.
	s.Must(t, "FUNCTION", "FLUSH")
	release := make(chan struct{})
	arrived := p.DelayRequest(release)
	mustAdd(t, c, 1, 3)
	close(release)
	<-arrived

	// EVAL resolves what a function has committed.
	cut = p.CutReply()
	uncertain := failToAdd(t, c, 1)
	<-cut
	s.Must(t, "FUNCTION", "FLUSH")
	s.Must(t, "ACL", "SETUSER", "default", "-function")
	wantResolved(t, c, uncertain, 4)
	mustRead(t, c, 4)
}

func TestReplicatedLibraryInACluster(t *testing.T) {
	t.Parallel()
	g := redistest.StartCluster(t, redistest.Options{DownAfter: time.Minute})
	c := open(t, g.URL("s"))
	wantLibraries(t, g.Voters[0], 0) // another shard
	next := g.Nodes[1]
	g.ClusterFailover(t, next)
	wantLibraries(t, next, 1)
	mustAdd(t, c, 1, 2)
	wantFunction(t, next, func() { mustAdd(t, c, 1, 3) })
}
