//go:build unix

package faults

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/engine/redis"
	"example.com/holdfast/internal/enginetest/redistest"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	"example.com/holdfast/worker"
)

// A migration is a cluster whose store has one message in the queue q, and whose
// clients have the documented ACL rule.
type migration struct {
	*redistest.Group
	t         *testing.T
	url, slot string
	store     *redis.Store // opened before any fault
}

// newMigration creates the store on the primary with replicas, or on a voter.
func newMigration(t *testing.T, onVoter bool) *migration {
	m := &migration{Group: startGroup(t, "cluster"), t: t}
	m.url = strings.Replace(restricted(m.Group), "replicas=2", "replicas=0", 1)
	m.slot = fmt.Sprint(m.Nodes[0].Must(t, "CLUSTER", "KEYSLOT", "jobs"))
	if onVoter {
		m.begin(m.Nodes[0], m.Voters[0])
		m.end(m.Nodes[0], m.Voters[0])
	}
	m.store = m.create()
	m.url += "&timeout=2s"
	_, err := m.store.Enqueue(t.Context(), "q", queue.Message{ID: "m", Payload: []byte("1")})
	must(t, err)
	must(t, m.store.Close())
	m.store = m.create()
	return m
}

func (m *migration) create() *redis.Store {
	s, err := redis.OpenOrCreate(m.t.Context(), m.url, nil)
	must(m.t, err)
	m.t.Cleanup(func() { s.Close() })
	return s
}

func (m *migration) id(s *redistest.Server) string { return s.Must(m.t, "CLUSTER", "MYID").(string) }

func (m *migration) setSlot(s *redistest.Server, args ...string) {
	s.Must(m.t, append([]string{"CLUSTER", "SETSLOT", m.slot}, args...)...)
}

func (m *migration) begin(from, to *redistest.Server) {
	m.setSlot(to, "IMPORTING", m.id(from))
	m.setSlot(from, "MIGRATING", m.id(to))
}

func (m *migration) end(from, to *redistest.Server) {
	m.setSlot(to, "NODE", m.id(to))
	m.setSlot(from, "NODE", m.id(to))
}

func (m *migration) migrate(from, to *redistest.Server, key string) error {
	host, port, _ := strings.Cut(to.Addr, ":")
	_, err := from.Do("MIGRATE", host, port, key, "0", "60000", "AUTH", "admin")
	return err
}

func (m *migration) keysOn(s *redistest.Server) (keys []string) {
	for _, key := range s.Must(m.t, "CLUSTER", "GETKEYSINSLOT", m.slot, "1000").([]any) {
		keys = append(keys, key.(string))
	}
	slices.Sort(keys)
	return keys
}

// interrupt begins a migration, and moves the named keys and the clients' own.
func (m *migration) interrupt(from, to *redistest.Server, names ...string) {
	m.begin(from, to)
	for _, key := range m.keysOn(from) {
		if name := strings.TrimPrefix(key, "holdfast:{jobs}:"); slices.Contains(names, name) || strings.HasPrefix(name, "op:") {
			must(m.t, m.migrate(from, to, key))
		}
	}
}

// failOver kills the primary with replicas once they have its keys.
func (m *migration) failOver() (next *redistest.Server) {
	old := m.Nodes[0]
	for _, replica := range m.Others(old) {
		redistest.Await(m.t, "replication", func() bool { return keyCount(replica) == keyCount(old) })
	}
	old.Kill()
	next = m.Primary(m.t)
	for _, s := range append([]*redistest.Server{next}, m.Voters...) {
		redistest.Await(m.t, "the cluster", func() bool {
			return regexp.MustCompile(m.id(next) + ` \S+ \S*master`).MatchString(s.Must(m.t, "CLUSTER", "NODES").(string))
		})
	}
	// On Redis, a node that imports the slot still assigns it to the dead primary.
	redistest.Await(m.t, "the new primary", func() bool { return clusterIs(m.t, next, "ok") })
	return next
}

// keyCount includes the keys of slots that s does not serve, unlike DBSIZE.
func keyCount(s *redistest.Server) string {
	count, _, _ := strings.Cut(s.Info("db0"), ",")
	return count
}

func clusterIs(t *testing.T, s *redistest.Server, state string) bool {
	return strings.Contains(s.Must(t, "CLUSTER", "INFO").(string), "cluster_state:"+state)
}

// wantRefused checks that every use of the store is refused because of a migration
// to other, and writes nothing on owner. It returns one of the errors.
func (m *migration) wantRefused(owner, other *redistest.Server) string {
	m.t.Helper()
	ctx := m.t.Context()
	before := m.keysOn(owner)
	calls := map[string]func() error{
		"OpenOrCreate": func() error { return second(redis.OpenOrCreate(ctx, m.url, nil)) },
		"Create": func() error {
			return second(redis.Create(ctx, strings.Replace(m.url, "replicas=0", "replicas=1", 1), nil))
		},
		"OpenDamaged": func() error { return second(redis.OpenDamaged(ctx, m.url, nil)) },
		"Claim":       func() error { return second(m.store.Claim(ctx, "q", queue.ClaimOptions{})) },
		"Backup":      func() error { return second(transfer.Backup(ctx, m.store, io.Discard, transfer.Options{})) },
		"Copy":        func() error { return second(transfer.Copy(ctx, m.store, memory.New(nil), transfer.Options{})) },
		"Health": func() error {
			h, err := m.store.Health(ctx, queue.HealthOptions{})
			if err != nil || len(h.Findings) != 1 || h.Findings[0].Code != queue.FindingUnavailable {
				return fmt.Errorf("%+v, %v", h, err)
			}
			return fmt.Errorf("%w: %s", queue.ErrUnavailable, h.Findings[0].Remedy)
		},
	}
	// On a slow machine a call can time out before it has learned the cause.
	var text atomic.Value
	results := make(chan error, len(calls))
	for name, call := range calls {
		go func() {
			var err error
			for range 10 {
				err = call()
				if !errors.Is(err, queue.ErrUnavailable) && !errors.Is(err, queue.ErrUncertain) {
					break
				}
				if !errors.Is(err, queue.ErrUncertain) && strings.Contains(err.Error(), "only if "+other.Addr+" is lost") {
					text.Store(err.Error())
					results <- nil
					return
				}
			}
			results <- fmt.Errorf("%s: got %v, want ErrUnavailable because of a migration to %s", name, err, other.Addr)
		}()
	}
	var errs []error
	for range calls {
		errs = append(errs, <-results)
	}
	must(m.t, errors.Join(errs...))
	if after := m.keysOn(owner); !slices.Equal(before, after) {
		m.t.Fatalf("the keys %q have become %q", before, after)
	}
	return text.Load().(string)
}

func second[T any](_ T, err error) error { return err }

// finish follows the advice in an error for finishing the migration.
func (m *migration) finish(text string) {
	m.t.Helper()
	step := regexp.MustCompile(`send "(.+?)" and "(.+?)" to (\S+) and "(.+?)" to (\S+), MIGRATE .* then send "(.+?)" to`).FindStringSubmatch(text)
	at := func(addr string) *redistest.Server {
		all := slices.Concat(m.Nodes, m.Voters)
		return all[slices.IndexFunc(all, func(s *redistest.Server) bool { return s.Addr == addr })]
	}
	to, from := at(step[3]), at(step[5])
	to.Must(m.t, strings.Fields(step[1])...)
	to.Must(m.t, strings.Fields(step[2])...)
	from.Must(m.t, strings.Fields(step[4])...)
	redistest.Await(m.t, "the target", func() bool { return clusterIs(m.t, to, "ok") })
	for _, key := range m.keysOn(from) {
		must(m.t, m.migrate(from, to, key))
	}
	to.Must(m.t, strings.Fields(step[6])...)
	from.Must(m.t, strings.Fields(step[6])...)
}

// startWorker returns a function that waits until the worker, which must not have
// stopped, has completed the message.
func (m *migration) startWorker() (await func()) {
	ctx, cancel := context.WithCancel(m.t.Context())
	s := m.create()
	stopped := make(chan error, 1)
	must(m.t, s.Pause(ctx, "q", queue.PauseOptions{}))
	go func() {
		o := worker.Options{Logger: slog.New(slog.DiscardHandler)}
		stopped <- worker.Run(ctx, queue.New[int](s, "q"), func(context.Context, *worker.Job[int]) error { return nil }, o)
	}()
	return func() {
		m.t.Helper()
		redistest.Await(m.t, "the message", func() bool {
			if len(stopped) > 0 {
				m.t.Fatalf("the worker has stopped: %v", <-stopped)
			}
			if m.store.Resume(ctx, "q", queue.ResumeOptions{}) != nil {
				return false
			}
			_, err := m.store.Show(ctx, queue.Ref{Queue: "q", ID: "m"})
			return errors.Is(err, queue.ErrNotFound)
		})
		cancel()
		<-stopped // it may report the cancellation
		must(m.t, m.store.Verify(m.t.Context()))
	}
}

func TestReplicatedMigrationLosesItsSource(t *testing.T) {
	m := newMigration(t, false)
	await := m.startWorker()
	target := m.Voters[0]
	m.interrupt(m.Nodes[0], target, "payloads")
	m.wantRefused(m.Nodes[0], target)
	owner := m.failOver()
	m.wantRefused(owner, target)
	m.setSlot(owner, "STABLE") // only Valkey tells replicas of a migration
	m.finish(m.wantRefused(owner, target))
	await()

	// The dead primary has been replaced, so it cannot hide a key.
	target.Must(t, "DEL", "holdfast:{jobs}:index")
	if _, err := m.store.Status(t.Context(), queue.StatusOptions{}); !errors.Is(err, queue.ErrCorrupt) {
		t.Errorf("without its index: got %v, want ErrCorrupt", err)
	}
	m.Voters[1].Must(t, "ACL", "SETUSER", "holdfast", "-cluster|countkeysinslot")
	if _, err := redis.OpenDamaged(t.Context(), m.url, nil); !errors.Is(err, queue.ErrDenied) {
		t.Errorf("without permission to look for it: got %v, want ErrDenied", err)
	}
}

func TestReplicatedMigrationLosesItsTarget(t *testing.T) {
	m := newMigration(t, true)
	await := m.startWorker()
	owner := m.Voters[0]
	m.interrupt(owner, m.Nodes[0], "records", "index", "payloads")
	target := m.failOver()
	m.setSlot(target, "STABLE")
	text := m.wantRefused(owner, target)

	// If no node knows of the migration, the store looks absent. Redis 8.8 then
	// hides the keys, as docs/reference/redis-maintenance.md warns.
	if len(m.keysOn(target)) > 0 {
		m.setSlot(owner, "STABLE")
		text = m.wantRefused(owner, target)
	}
	m.finish(text)
	await()
}

func TestReplicatedSalvageAfterTargetIsLost(t *testing.T) {
	m, ctx := newMigration(t, false), t.Context()
	owner, target := m.Nodes[0], m.Voters[0]
	m.interrupt(owner, target, "index")
	target.Kill()
	redistest.Await(t, "the failure", func() bool { return clusterIs(t, owner, "fail") })
	m.wantRefused(owner, target)

	m.setSlot(owner, "STABLE")
	survivors := append([]*redistest.Server{m.Voters[1]}, m.Nodes...)
	for _, s := range survivors {
		s.Must(t, "CONFIG", "SET", "cluster-require-full-coverage", "no")
		redistest.Await(t, "the cluster", func() bool { return clusterIs(t, s, "ok") })
	}
	forget := regexp.MustCompile(`CLUSTER FORGET \w+`).FindString(m.wantRefused(owner, target))
	for _, s := range survivors {
		_, _ = s.Do(strings.Fields(forget)...) // it may have learned that from another node
	}
	owner.Must(t, "CLUSTER", "ADDSLOTS", "0")

	if _, err := redis.Open(ctx, m.url, nil); !errors.Is(err, queue.ErrCorrupt) {
		t.Fatalf("got %v, want ErrCorrupt", err)
	}
	from, err := redis.OpenDamaged(ctx, m.url, nil)
	must(t, err)
	defer from.Close()
	to := memory.New(nil)
	must(t, second(transfer.Salvage(ctx, from, to, filepath.Join(t.TempDir(), "lost"), transfer.Options{})))
	if shown, err := to.Show(ctx, queue.Ref{Queue: "q", ID: "m"}); err != nil || shown.State != queue.Ready {
		t.Errorf("salvaged %+v, %v", shown, err)
	}
}

// MIGRATE sends all payloads as one argument, whose size the target limits.
func TestReplicatedMigrationOfALargeStore(t *testing.T) {
	m := newMigration(t, false)
	from, to := m.Nodes[0], m.Voters[0]
	noise := make([]byte, 1<<20) // the server cannot compress it
	rand.NewChaCha8([32]byte{}).Read(noise)
	s, err := redis.Open(t.Context(), restricted(m.Group), nil)
	must(t, err)
	defer s.Close()
	must(t, second(s.Enqueue(t.Context(), "reports", queue.Message{Payload: fmt.Appendf(nil, `"%x"`, noise)})))
	await := m.startWorker()

	to.Must(t, "CONFIG", "SET", "proto-max-bulk-len", "1mb", "client-query-buffer-limit", "1mb")
	m.interrupt(from, to, "records", "index")
	for _, limit := range []string{"proto-max-bulk-len", "client-query-buffer-limit"} {
		if m.migrate(from, to, "holdfast:{jobs}:payloads") == nil {
			t.Fatalf("the payloads have moved despite %s", limit)
		}
		to.Must(t, "CONFIG", "SET", limit, "4mb")
	}
	m.finish(m.wantRefused(from, to))
	await()
}
