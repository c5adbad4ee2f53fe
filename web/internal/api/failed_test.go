//go:build unix

package api

import (
	"cmp"
	"fmt"
	"slices"
	"syscall"
	"testing"

	"example.com/holdfast/queue"
)

// query sends a GET, or a POST if there is a body, and decodes the response.
func query[T any](s *fixture, path, body string) T {
	s.t.Helper()
	method := "GET"
	if body != "" {
		method = "POST"
	}
	status, text := s.send(request(method, path, body))
	return must[T](s.t, status, text)
}

// leased enqueues a message unless it is live, and returns a receipt for it.
func (s *fixture) leased(id string) string {
	query[nothing](s, "/v1/enqueue", `{"queue":"q","id":"`+id+`","payload":[ 1 ],"if_exists":"keep","retention_ms":3600000}`)
	return query[deliveryLine](s, "/v1/load", `{"queue":"q","id":"`+id+`","lease_ms":3600000}`).Receipt
}

func (s *fixture) failWith(id, cause string) {
	query[nothing](s, "/v1/retry", `{"receipt":"`+s.leased(id)+`","max_failures":1,"error":"`+cause+`"}`)
}

// selected returns the request body for a new selection of count messages.
func (s *fixture) selected(filter string, count int) string {
	s.t.Helper()
	out := query[selectOut](s, "/v1/select-failed", filter)
	if out.Count != count {
		s.t.Fatalf("%s selects %d messages, want %d", filter, out.Count, count)
	}
	return `{"selection":"` + out.Selection + `"}`
}

func (s *fixture) finish(action, selection string) progressOut {
	for {
		if p := query[progressOut](s, "/v1/"+action+"-selection", selection); p.Remaining == 0 {
			return p
		}
	}
}

func TestBulkSparesLaterFailures(t *testing.T) {
	for _, action := range []string{"reprocess", "purge"} {
		s := newFixture(t)
		for i := range 1100 {
			s.failWith(fmt.Sprint("m", i), fmt.Sprint("HTTP 429 for user ", i))
		}
		s.failWith("other", "HTTP 500 for user 1")
		got := query[failuresOut](s, "/v1/failures?limit=1", "")
		if len(got.Patterns) != 1 || got.Patterns[0].Queues["q"] != 1100 || got.Total != 1101 || got.TotalPatterns != 2 {
			t.Fatalf("groups: %+v", got)
		}
		selection := s.selected(`{"pattern":"`+got.Patterns[0].ID+`"}`, 1100)
		query[nothing](s, "/v1/reprocess", `{"queue":"q","id":"m7","attempts":1}`)
		s.failWith("m7", "HTTP 429 for user 7")
		s.failWith("new", "HTTP 429 for user 8")

		if p := s.finish(action, selection); p.Done != 1099 || p.Skipped != 1 || p.Reasons[0].Code != "not_failed" || p.Reasons[0].FailedName != "m7" {
			t.Errorf("%s: %+v", action, p)
		}
		s.selected(`{}`, 3)
		s.selected(`{"messages":[]}`, 0)
		s.selected(`{"messages":[{"queue":"q","id":"new"},{"queue":"q","id":"new"}]}`, 1)
		s.selected(`{"messages":[{"queue":"q","id":"m7","attempts":1},{"queue":"q","id":"new","attempts":1}]}`, 1)
		status, body := s.post("/v1/"+action+"-selection", `{"selection":"expired"}`)
		refused(t, status, body, 404, "no_selection")
	}
}

func TestReprocessAndPurgeByID(t *testing.T) {
	for _, action := range []string{"reprocess", "purge"} {
		s := newFixture(t)
		s.failWith("a", "no")
		s.failWith("b", "no")
		query[nothing](s, "/v1/"+action, `{"queue":"q","id":"a"}`)
		status, body := s.post("/v1/"+action, `{"queue":"q","id":"a"}`)
		refused(t, status, body, 404, "not_failed")
		s.selected(`{}`, 1)
	}
}

func TestBulkResumesAfterAnUncertainCommit(t *testing.T) {
	for committed, done := range map[bool]int{false: 1, true: 0} {
		s := newFixture(t)
		s.failWith("a", "no")
		selection := s.selected(`{}`, 1)
		s.store.Store = &uncertainStore{s.store.Store, "reprocess", committed}
		s.store.resolve = func(*queue.UncertainError) (bool, error) { return false, syscall.EIO }
		status, body := s.post("/v1/reprocess-selection", selection)
		refused(t, status, body, 503, "uncertain")
		if committed {
			s.failWith("a", "no")
		}
		if p := s.finish("reprocess", selection); p.Done != done || p.Skipped != 1-done {
			t.Errorf("committed %v: %+v", committed, p)
		}
	}
}

func TestFailedFlow(t *testing.T) {
	s := newFixture(t)
	query[nothing](s, "/v1/enqueue-flow", `{"queue":"top","id":"a","payload":1,"children":[
		{"id":"first","payload":1}, {"id":"b","payload":1,"children":[{"queue":"q","id":"c","payload":1}]}]}`)
	s.failWith("c", "no")
	if up := query[messageOut](s, "/v1/message?queue=q&id=c", "").Ancestors; len(up) != 2 || up[0].ID != "a" || up[1].State != "failed" {
		t.Errorf("ancestors: %+v", up)
	}
	const path = "/v1/children?queue=top&id=a&limit=1&after="
	last := query[childrenOut](s, path+query[childrenOut](s, path, "").Next, "")
	if c := last.Children[0]; c.ID != "b" || c.Children != 1 || last.Next != "" || last.Total != 2 || last.States[queue.Ready] != 1 {
		t.Errorf("second page: %+v", last)
	}
	if p := s.finish("reprocess", s.selected(`{}`, 3)); p.Done != 3 {
		t.Errorf("reprocess: %+v", p)
	}
}

func TestBulkCountsParentsThatAreGone(t *testing.T) {
	s := newFixture(t)
	for _, id := range []string{"purged", "completed"} {
		query[nothing](s, "/v1/enqueue-flow", `{"queue":"q","id":"`+id+`","payload":1,"children":[{"id":"`+id+`-child","payload":1}]}`)
		s.failWith(id+"-child", "no")
	}
	for i := range 998 { // leave the parents to the second request
		s.failWith(fmt.Sprint("m", i), "no")
	}
	selection := s.selected(`{}`, 1002)
	query[nothing](s, "/v1/purge", `{"queue":"q","id":"purged"}`)
	query[nothing](s, "/v1/reprocess-selection", selection)
	for _, id := range []string{"completed-child", "completed"} {
		query[nothing](s, "/v1/ack", `{"receipt":"`+s.leased(id)+`"}`)
	}
	if p := s.finish("reprocess", selection); p.Done != 1001 || p.Skipped != 1 || p.Reasons[0].FailedName != "purged" {
		t.Errorf("got %+v", p)
	}
}

func TestFindEveryState(t *testing.T) {
	s := newFixture(t)
	s.failWith("a", "first")
	s.failWith("a", "second")
	query[nothing](s, "/v1/ack", `{"receipt":"`+s.leased("a")+`","result":49}`)
	query[nothing](s, "/v1/enqueue", `{"queue":"r","id":"a","payload":2}`)
	var got []string
	for _, o := range query[findOut](s, "/v1/find?id=a", "").Matches {
		m := query[messageOut](s, "/v1/message?id=a&queue="+o.Queue+"&generation="+o.Generation, "")
		got = append(got, fmt.Sprintf("%s %s%s%s %d", m.State, m.Result, m.Error, cmp.Or(m.Entry, &shownLine{}).PayloadText, len(m.Others)))
	}
	if want := []string{"completed 49[ 1 ] 2", "ready 2 0", "failed first[ 1 ] 2", "failed second[ 1 ] 2"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if found := query[findOut](s, "/v1/find?id=not+an+ID", ""); len(found.Matches) != 0 {
		t.Errorf("found %+v", found)
	}
}

func TestBulkStartsWithTheOldestInOneCommit(t *testing.T) {
	s := newFixture(t)
	for i := 1000; i >= 0; i-- {
		s.failWith(fmt.Sprint("m", i), "no")
	}
	before := query[statusLine](s, "/v1/status", "").Revision
	query[progressOut](s, "/v1/reprocess-selection", s.selected(`{}`, 1001))
	commits := query[statusLine](s, "/v1/status", "").Revision - before
	if left := query[pageLine](s, "/v1/messages?state=failed", "").Entries; commits != 1 || len(left) != 1 || left[0].ID != "m0" {
		t.Errorf("%d commits left %+v", commits, left)
	}
}
