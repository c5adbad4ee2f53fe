package conn

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }

// counter adds ARGV[1] to a counter and returns the sum. For 0 it does not write.
var counter = NewLibrary(counterSource)

const counterSource = `return function(KEYS, ARGV) return once(function()
  if ARGV[1] == '0' then return tonumber(redis.call('GET', KEYS[1]) or 0), false end
  notify('added')
  return redis.call('INCRBY', KEYS[1], ARGV[1]), true
end) end`

func add(c *Conn, n int) Call {
	return Call{Script: counter, Keys: []string{c.Key("n")}, Args: []string{fmt.Sprint(n)}}
}

func mustAdd(t testing.TB, c *Conn, n int, want int64) {
	t.Helper()
	reply, err := c.Mutate(t.Context(), add(c, n))
	if got, _ := reply.ToInt64(); err != nil || got != want {
		t.Fatalf("adding %d: got %d, %v; want %d", n, got, err, want)
	}
}

func tryOpen(t testing.TB, url string) (*Conn, error) {
	config, err := ParseURL(url)
	if err != nil {
		t.Fatal(err)
	}
	c, err := Open(t.Context(), config)
	if err == nil {
		t.Cleanup(func() { c.Close() })
	}
	return c, err
}

// open connects, and sets the counter to 1, which also loads the script.
func open(t testing.TB, url string) *Conn {
	t.Helper()
	c, err := tryOpen(t, url+"&timeout=1m")
	if err != nil {
		t.Fatal(err)
	}
	mustAdd(t, c, 1, 1)
	return c
}

// failToAdd returns the error of a mutation that is not retried.
func failToAdd(t *testing.T, c *Conn, n int) error {
	defer func(old time.Duration) { c.config.Timeout = old }(c.config.Timeout)
	c.config.Timeout = time.Nanosecond
	_, err := c.Mutate(t.Context(), add(c, n))
	return err
}

// wantResolved resolves an uncertain error. want is 0 for "not committed".
func wantResolved(t *testing.T, c *Conn, err error, want int64) {
	t.Helper()
	u, ok := errors.AsType[*queue.UncertainError](err)
	if !ok || errors.Is(err, queue.ErrUnavailable) {
		t.Fatalf("got %v; want only ErrUncertain", err)
	}
	for range 2 {
		reply, committed, err := c.Resolve(t.Context(), add(c, 100), u.Commit)
		if got, _ := reply.ToInt64(); err != nil || got != want || committed != (want != 0) {
			t.Fatalf("Resolve = %d, %v, %v; want %d", got, committed, err, want)
		}
	}
}

func TestUnsafeSettings(t *testing.T) {
	t.Parallel()
	for config, remedy := range map[string]string{
		"appendonly no":                              "appendonly yes",
		"appendfsync everysec":                       "appendfsync always",
		"no-appendfsync-on-rewrite yes":              "no-appendfsync-on-rewrite no",
		"replica-read-only no":                       "replica-read-only yes",
		"maxmemory-policy volatile-lru":              "noeviction",
		`rename-command CONFIG ""`:                   "config|get",
		"user default on nopass ~* &* +@all -config": "config|get",
	} {
		s := redistest.Start(t, redistest.Options{Config: []string{config}})
		_, err := tryOpen(t, s.URL("s"))
		wantError(t, err, queue.ErrUnsafe, remedy)
		if _, err = tryOpen(t, s.URL("s")+"&accept_data_loss=true"); (err != nil) != (remedy == "noeviction") {
			t.Errorf("%s with accept_data_loss: %v", config, err)
		}
	}
}

func TestRestartWithRestrictedDefaultUser(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ defaultUser, client, remedy string }{
		{"", "", "+@write"},
		{"~other:* +@all", "", "+@write"},
		{"~* +@write", "", "+select"},
		{"", "-acl", "acl|dryrun"},
		{"~* +@write +select", "", ""},
	} {
		s := redistest.Start(t, redistest.Options{Config: []string{
			"user default on nopass +ping +info " + tc.defaultUser, // on, for redistest
			"user u on >p ~* &* +@all " + tc.client,
		}})
		c, err := tryOpen(t, "redis://u:p@"+s.Addr+"/1?timeout=1m")
		if err != nil && tc.remedy != "" {
			wantError(t, err, queue.ErrUnsafe, tc.remedy)
			continue
		} else if err != nil {
			t.Fatal(err)
		}
		mustAdd(t, c, 1, 1)
		s.Kill()
		if err := s.Restart(); err != nil {
			t.Fatal(err)
		}
		mustAdd(t, c, 1, 2)
	}
}

func TestOpenErrors(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{TLS: true, Password: "SECRET"})
	url := s.URL("s")
	open(t, url)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for _, tc := range []struct {
		url  string
		want error
		text string
	}{
		{strings.Replace(url, "SECRET", "SECRET2", 1), queue.ErrDenied, "password"},
		{strings.Replace(url, ":SECRET@", "", 1), queue.ErrDenied, "password"},
		{url + "&tls_server_name=other", queue.ErrDenied, "tls_server_name"},
		{"rediss://" + s.Addr, queue.ErrDenied, "tls_ca"},
		{"redis://:SECRET@" + s.Addr, queue.ErrUnavailable, "TLS"},
		{strings.Replace(url, "?", "/99?", 1), queue.ErrInvalid, "database"},
		{strings.Replace(url, ":", "+cluster:", 1), queue.ErrInvalid, "not a cluster"},
		{strings.Replace(url, ":", "+sentinel:", 1) + "&primary=m&sentinel_password=SECRET", queue.ErrInvalid, "not a Sentinel"},
		{"redis://:SECRET@127.0.0.1:1", queue.ErrUnavailable, "127.0.0.1:1"},
		{"redis://" + silent.Addr().String() + "?timeout=50ms", queue.ErrUnavailable, "127.0.0.1"},
	} {
		_, err := tryOpen(t, tc.url)
		wantError(t, err, tc.want, tc.text)
	}
}

func TestAtMostOnce(t *testing.T) {
	t.Parallel()
	type fixture struct {
		*redistest.Server
		*redistest.Proxy
	}
	for name, test := range map[string]func(*testing.T, *Conn, fixture){
		"lost reply": func(t *testing.T, c *Conn, f fixture) {
			cut := f.CutReply()
			mustAdd(t, c, 1, 2)
			<-cut
		},
		"request arrives after its retry": func(t *testing.T, c *Conn, f fixture) {
			release := make(chan struct{})
			arrived := f.DelayRequest(release)
			mustAdd(t, c, 1, 2)
			close(release)
			<-arrived
		},
		"request arrives after Resolve": func(t *testing.T, c *Conn, f fixture) {
			release := make(chan struct{})
			arrived := f.DelayRequest(release)
			wantResolved(t, c, failToAdd(t, c, 10), 0)
			close(release)
			<-arrived
			mustAdd(t, c, 1, 2)
		},
		"Resolve after a restart, other calls and maxmemory": func(t *testing.T, c *Conn, f fixture) {
			f.CutReply()
			uncertain := failToAdd(t, c, 2)
			f.Kill()
			wantError(t, failToAdd(t, c, 10), queue.ErrUnavailable, "")
			if err := f.Restart(); err != nil {
				t.Fatal(err)
			}
			mustAdd(t, c, -1, 2)
			f.Must(t, "CONFIG", "SET", "maxmemory", "1")
			wantError(t, failToAdd(t, c, 10), queue.ErrFull, "maxmemory")
			wantResolved(t, c, uncertain, 3)
			f.Must(t, "CONFIG", "SET", "maxmemory", "0")
		},
		"script fails after writing": func(t *testing.T, c *Conn, f fixture) {
			call := add(c, 1)
			call.Script = NewScript(`return once(function() return redis.call('INCR', KEYS[1]), true end, function() error('bug') end)`)
			_, err := c.Mutate(t.Context(), call)
			wantResolved(t, c, err, 2)
		},
		"commands are denied": func(t *testing.T, c *Conn, f fixture) {
			for _, rule := range []string{"-set", "-get", "-@scripting"} {
				f.Must(t, "ACL", "SETUSER", "default", "+@all", rule)
				wantError(t, failToAdd(t, c, 10), queue.ErrDenied, "ACL")
			}
			f.Must(t, "ACL", "SETUSER", "default", "+@all", "resetchannels")
			mustAdd(t, c, 1, 2)
		},
		"expired operation": func(t *testing.T, c *Conn, f fixture) {
			c.idle, c.current.Load().clockOffset = nil, -2*retention.Milliseconds()
			wantError(t, failToAdd(t, c, 10), queue.ErrUnavailable, "EXPIRED")
			_, _, err := c.Resolve(t.Context(), add(c, 0), c.idle[0].token())
			wantError(t, err, queue.ErrUnresolved, "")
			mustAdd(t, c, 1, 2)
		},
		"server does not reply": func(t *testing.T, c *Conn, f fixture) {
			f.Must(t, "CLIENT", "PAUSE", "600000", "WRITE")
			c.current.Load().timeout = 10 * time.Millisecond
			wantError(t, failToAdd(t, c, 0), queue.ErrUncertain, "")
			f.Must(t, "CLIENT", "UNPAUSE")
			mustAdd(t, c, 1, 2)
		},
		"primary becomes a replica": func(t *testing.T, c *Conn, f fixture) {
			f.Must(t, "REPLICAOF", "127.0.0.1", "1")
			wantError(t, failToAdd(t, c, 10), queue.ErrUnavailable, "READONLY")
			f.Must(t, "REPLICAOF", "NO", "ONE")
			mustAdd(t, c, 1, 2)
		},
		"primary becomes a replica before a read": func(t *testing.T, c *Conn, f fixture) {
			f.Must(t, "REPLICAOF", "127.0.0.1", "1")
			c.config.Timeout = time.Nanosecond
			_, err := c.Read(t.Context(), add(c, 0))
			wantError(t, err, queue.ErrUnavailable, "is a replica")
			c.config.Timeout = time.Minute
			f.Must(t, "REPLICAOF", "NO", "ONE")
			mustAdd(t, c, 1, 2)
		},
		"connection is dropped silently": func(t *testing.T, c *Conn, f fixture) {
			c.current.Load().timeout = 100 * time.Millisecond
			f.DropSilently()
			mustAdd(t, c, 1, 2)
		},
		"connection is dropped silently under impatient callers": func(t *testing.T, c *Conn, f fixture) {
			if _, err := c.Read(t.Context(), add(c, 0)); err != nil { // starts pipelining
				t.Fatal(err)
			}
			dropped := c.current.Load()
			dropped.timeout = time.Second
			f.DropSilently()
			redistest.Await(t, "the session to end", func() bool {
				ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
				defer cancel()
				_, _ = c.Read(ctx, add(c, 0)) // times out
				return dropped.ctx.Err() != nil
			})
			mustAdd(t, c, 1, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := redistest.Start(t, redistest.Options{})
			p := redistest.NewProxy(t, s.Addr)
			c := open(t, p.URL("s"))
			test(t, c, fixture{s, p})
			mustAdd(t, c, 0, 2)
		})
	}
}

func TestLoading(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{Config: []string{
		"enable-debug-command yes", "rdbcompression no", "key-load-delay 50000", "loading-process-events-interval-bytes 1024",
	}})
	c := open(t, s.URL("s"))
	s.Must(t, "DEBUG", "POPULATE", "2000", "key", "1024")
	go func() { _, _ = s.Do("DEBUG", "RELOAD") }()
	redistest.Await(t, "loading", func() bool { return s.Info("loading") == "1" })
	wantError(t, failToAdd(t, c, 10), queue.ErrUnavailable, "LOADING")
	s.Must(t, "CONFIG", "SET", "key-load-delay", "0")
	mustAdd(t, c, 1, 2)
}

func addConcurrently(t testing.TB, c *Conn, callers, each int) {
	var wg sync.WaitGroup
	for range callers {
		wg.Go(func() {
			for range each {
				if _, err := c.Mutate(t.Context(), add(c, 1)); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
}

func TestStoredRepliesAreBounded(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{})
	c := open(t, s.URL("s"))
	addConcurrently(t, c, 8, 25)
	var keys, expiring int
	if _, err := fmt.Sscanf(s.Info("db0"), "keys=%d,expires=%d", &keys, &expiring); err != nil || expiring > 8 || keys != expiring+1 {
		t.Errorf("got %s; want the counter and at most one expiring key per caller", s.Info("db0"))
	}
	before := s.Info("aof_current_size")
	if mustAdd(t, c, 0, 201); s.Info("aof_current_size") != before {
		t.Error("a mutation that changed nothing wrote to the AOF")
	}
}

// Another client's write is unconfirmed when these calls see it.
func TestReplicatedAnswers(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{})
	replica := s.StartReplicas(t, 1)[0]
	var conns [3]*Conn
	for i := range conns {
		conns[i] = open(t, s.URL(fmt.Sprint(i))+"&replicas=1")
		conns[i].current.Load().timeout = 2 * time.Second
	}
	writer, refused, reader := conns[0], conns[1], conns[2]
	// The replica stays connected, so WAITAOF still counts it for older writes.
	replica.Must(t, "CLIENT", "PAUSE", "600000", "WRITE")
	uncertain := failToAdd(t, writer, 1)
	wantError(t, failToAdd(t, refused, 0), queue.ErrUncertain, "")

	reader.config.Timeout = time.Nanosecond
	call := add(reader, 0)
	call.Confirm = true
	_, err := reader.Read(t.Context(), call)
	wantError(t, err, queue.ErrUnavailable, "")

	writer.config.Timeout = 200 * time.Millisecond
	_, _, err = writer.Resolve(t.Context(), add(writer, 0), uncertain.(*queue.UncertainError).Commit)
	wantError(t, err, queue.ErrUnavailable, "")
	_, err = writer.Mutate(t.Context(), add(writer, 10))
	wantError(t, err, queue.ErrUnavailable, "")

	replica.Must(t, "CLIENT", "UNPAUSE")
	writer.config.Timeout = time.Minute
	wantResolved(t, writer, uncertain, 2)
	mustAdd(t, writer, 0, 2)
}

func TestReplicatedWithoutWaitAOF(t *testing.T) {
	t.Parallel()
	redistest.Start(t, redistest.Options{}).StartReplicas(t, 0) // skips if there is no such command
	s := redistest.Start(t, redistest.Options{Config: []string{`rename-command WAITAOF ""`}})
	s.StartReplicas(t, 1)
	c, err := tryOpen(t, s.URL("s")+"&replicas=1&timeout=1m")
	if err != nil {
		t.Fatal(err)
	}
	wantError(t, failToAdd(t, c, 10), queue.ErrUnsafe, "confirm=memory")
}

func TestConfirmationInMemory(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{Config: []string{"appendonly no"}})
	replica := s.StartReplicas(t, 1)[0]
	url := s.URL("s") + "&replicas=1&confirm=memory"
	_, err := tryOpen(t, url)
	wantError(t, err, queue.ErrUnsafe, "accept_data_loss")

	c := open(t, url+"&accept_data_loss=true")
	replica.Must(t, "CLIENT", "PAUSE", "600000", "WRITE")
	c.current.Load().timeout = 300 * time.Millisecond
	wantError(t, failToAdd(t, c, 0), queue.ErrUncertain, "")
	replica.Must(t, "CLIENT", "UNPAUSE")
	mustAdd(t, c, 1, 2)
	if got := replica.Must(t, "GET", c.Key("n")); got != "2" {
		t.Errorf("the replica has %v, want 2", got)
	}
}

func TestSubscriberReplacesDroppedConnection(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t, redistest.Options{})
	p := redistest.NewProxy(t, s.Addr)
	c := open(t, p.URL("s"))
	c.poll = time.Hour
	c.config.Timeout = time.Second // for the subscriber's connection
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	checks := 0
	err := c.Wait(ctx, []string{Events}, nil, func() (bool, time.Duration, error) {
		if checks++; checks == 2 { // each new subscription causes a check
			redistest.Await(t, "a healthy subscriber to outlive several checks of its own", func() bool {
				clients := fmt.Sprint(s.Must(t, "CLIENT", "LIST", "TYPE", "pubsub"))
				return regexp.MustCompile(` age=([2-9]|\d\d+) `).MatchString(clients)
			})
			p.DropSilently()
		}
		return checks > 2, 0, nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestWait(t *testing.T) {
	t.Parallel()
	for _, by := range []string{"notification", "reconnect", "poll", "close"} {
		t.Run(by, func(t *testing.T) {
			s := redistest.Start(t, redistest.Options{})
			c := open(t, s.URL("s"))
			c.poll = time.Hour
			if by == "poll" {
				c.poll = 10 * time.Millisecond
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var want error
			checks := 0
			err := c.Wait(ctx, []string{Events}, func(m string) bool { return m == "added" }, func() (bool, time.Duration, error) {
				if checks++; checks == 2 { // woken by the subscription
					switch by {
					case "notification":
						mustAdd(t, c, 1, 2)
					case "reconnect":
						s.Must(t, "CLIENT", "KILL", "TYPE", "pubsub")
					case "close":
						c.Close()
						want = queue.ErrClosed
					}
				}
				return checks > 2 && want == nil, 0, nil
			})
			if err != want {
				t.Errorf("got %v, want %v", err, want)
			}
		})
	}
}

func BenchmarkMutate(b *testing.B) {
	for _, replicas := range []int{0, 2} {
		for _, callers := range []int{1, 64} {
			b.Run(fmt.Sprintf("replicas=%d/callers=%d", replicas, callers), func(b *testing.B) {
				s := redistest.Start(b, redistest.Options{})
				s.StartReplicas(b, replicas)
				c := open(b, fmt.Sprint(s.URL("s"), "&replicas=", replicas))
				b.ResetTimer()
				addConcurrently(b, c, callers, (b.N+callers-1)/callers)
			})
		}
	}
}
