package conformance

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// maxShown limits how many payloads per queue a snapshot reads.
const maxShown = 50

// A snapshot holds everything that the API shows of a store.
type snapshot struct {
	status  queue.Status
	live    map[string][]queue.Entry // by queue, in order of delivery
	failed  map[string][]queue.Entry // by namespace, in order of names
	cursors map[string]string        // by queue
	next    map[string][]queue.Entry // by queue: what Peek shows
}

// snapshot reads the whole store, which must be idle.
func (s *fixture) snapshot() snapshot {
	s.Helper()
	st, err := s.Store.Status(s.ctx, queue.StatusOptions{})
	s.must(err)
	v := snapshot{st, map[string][]queue.Entry{}, map[string][]queue.Entry{}, map[string]string{}, map[string][]queue.Entry{}}
	for name, q := range st.Queues {
		s.spaces[q.FailedNamespace] = true
		v.live[name] = s.list(name, st.Revision)
		v.cursors[name], err = s.Store.Cursor(s.ctx, name)
		s.must(err)
		v.next[name], err = s.Store.Peek(s.ctx, name, rules.MaxClaim)
		s.must(err)
	}
	for space := range s.spaces {
		v.failed[space] = s.listFailed(space, st.Revision)
	}
	return v
}

// list returns a queue's live messages, with payloads if there are few.
func (s *fixture) list(name string, revision uint64) []queue.Entry {
	s.Helper()
	es := s.pages(name, queue.ListOptions{State: queue.Live}, revision)
	if len(es) > maxShown {
		return es
	}
	for i, e := range es {
		one := s.shown(e.Ref())
		if pending := e.State != queue.Processing; pending != (one.Blocker.Reason != "") {
			s.Fatalf("%s/%s is %s, with the blocker %q", name, e.ID, e.State, one.Blocker)
		}
		e.Payload = one.Payload
		e.Checkpoint = one.Checkpoint
		e.History = one.History
		one.Blocker = queue.Blocker{}
		if got, want := entryLine(one), entryLine(e); got != want {
			s.Fatalf("Show and List differ\nshow: %s\nlist: %s", got, want)
		}
		es[i] = one
	}
	return es
}

// listFailed returns a namespace's failed messages, with payloads if there are few.
func (s *fixture) listFailed(space string, revision uint64) []queue.Entry {
	s.Helper()
	es := s.pages("", queue.ListOptions{Namespace: &space}, revision)
	if len(es) > maxShown {
		return es
	}
	for i, e := range es {
		one, err := s.Store.Show(s.ctx, e.Ref())
		s.must(err)
		e.Payload = one.Payload
		e.Checkpoint = one.Checkpoint
		e.History = one.History
		if got, want := entryLine(one), entryLine(e); got != want {
			s.Fatalf("Show and List differ\nshow: %s\nlist: %s", got, want)
		}
		es[i] = one
	}
	return es
}

// pages reads a listing to its end.
func (s *fixture) pages(name string, o queue.ListOptions, revision uint64) []queue.Entry {
	s.Helper()
	var es []queue.Entry
	o.Limit = rules.MaxClaim
	for {
		p := s.page(name, o)
		if p.Revision != revision || !p.Confirmed {
			s.Fatalf("a page of revision %d, confirmed %v; want revision %d", p.Revision, p.Confirmed, revision)
		}
		es = append(es, p.Entries...)
		o.After = p.Next
		if o.After == "" {
			return es
		}
	}
}

// lines formats a snapshot for comparison.
func (v snapshot) lines() []string {
	lines := []string{fmt.Sprintf("revision %d, confirmed %v", v.status.Revision, v.status.Confirmed)}
	for _, name := range slices.Sorted(maps.Keys(v.status.Queues)) {
		lines = append(lines,
			fmt.Sprintf("queue %s: %+v", name, v.status.Queues[name]),
			fmt.Sprintf("queue %s: cursor %q, next %s", name, v.cursors[name], idsOf(v.next[name])))
		for _, e := range v.live[name] {
			lines = append(lines, entryLine(e))
		}
	}
	for _, space := range slices.Sorted(maps.Keys(v.failed)) {
		for _, e := range v.failed[space] {
			lines = append(lines, entryLine(e))
		}
	}
	return lines
}

// entryLine formats an entry and abbreviates a long payload.
func entryLine(e queue.Entry) string {
	payload := fmt.Sprintf("%q", e.Payload)
	if n := len(e.Payload); n > 1000 {
		payload = fmt.Sprintf("%q… of %d bytes …%q", e.Payload[:100], n, e.Payload[n-100:])
	}
	if e.Checkpoint != nil {
		payload += fmt.Sprintf(" checkpoint %.100q of %d bytes", e.Checkpoint, len(e.Checkpoint))
	}
	e.Payload = nil
	e.Checkpoint = nil
	return fmt.Sprintf("entry %+v payload %s", e, payload)
}

// unchanged checks that the store still matches a snapshot.
func (s *fixture) unchanged(before snapshot) {
	s.Helper()
	was := before.lines()
	now := s.snapshot().lines()
	if slices.Equal(was, now) {
		return
	}
	var diff strings.Builder
	for _, line := range was {
		if !slices.Contains(now, line) {
			fmt.Fprintf(&diff, "\n- %s", line)
		}
	}
	for _, line := range now {
		if !slices.Contains(was, line) {
			fmt.Fprintf(&diff, "\n+ %s", line)
		}
	}
	s.Fatalf("the call changed the store:%s", &diff)
}
