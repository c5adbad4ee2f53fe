//go:build unix

package browsertest

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"example.com/holdfast/queue"
	"example.com/holdfast/web"
)

// testIncident works through 100,000 messages, 5,000 failures and 500 queues.
func testIncident(p *page) {
	scale := 1000
	if testing.Short() {
		scale = 60
	}
	seedIncident(p.store, scale)

	p.visit("overview")
	p.see(".sidebar", "/srv/jobs")
	p.see(".totals .failed", p.number(5*scale))
	p.see("tbody tr:first-child", "emails")
	p.fill(".filter input", "remind")
	p.wait(`$$("[data-row]").length === 1`)
	p.click(".count.scheduled", "250")
	p.see("[data-row]", "later-00000")
	for _, first := range []string{"later-00025", "later-00050"} {
		p.click(".pager button", "Next")
		p.see("tr:first-child", first)
	}
	p.reload()
	p.click(".pager button", "Previous")
	p.see("tr:first-child", "later-00025")
	eval[any](p.browser, "history.back()")
	p.see("tr:first-child", "later-00050")
	p.click(".tabs a", "Processing")
	p.click("[data-row]", "running-00000")
	p.see("[data-card=Progress]", `"sent": 40`)

	last := 30*scale - 1 // the end of the last queue
	for _, c := range []struct{ query, want string }{
		{fmt.Sprintf("h:user:%d", last), fmt.Sprintf("hook-%05d", last)},
		{"UNEXPECTED eof", "unexpected EOF"},
		{"email-001", "email-001"},
	} {
		p.fill("#search", c.query)
		p.press("Enter")
		p.see("tr:first-child", c.want)
	}

	checkLayouts(p)

	// Reprocess one group on a phone. A failure that comes after the count is shown is not included.
	p.screen(390, "light")
	p.visit("failures")
	p.wait(`$$("[data-row]").length === 5`)
	p.click("[data-row]", "rate limit")
	p.click("button", "Reprocess matching")
	p.see("dialog h2", p.number(3*scale))
	p.wantFailed("emails", 3*scale+scale/2)
	fail(p.store, "emails", 1, "smtp: 451 rate limit exceeded for user #")
	p.click("dialog [type=submit]", "")
	p.wait(`$("dialog progress").position === 1`)
	p.wantFailed("emails", scale/2+1)
	p.wantFailed("webhooks", scale)

	p.screen(1366, "light")
	p.visit("failures?q=deadline")
	p.click("td button", "Purge")
	p.click("dialog [type=submit]", p.number(scale))
	p.see(".patterns .empty")
	p.wantFailed("webhooks", 0)
	p.wantFailed("thumbnails", scale/2)
}

func dropConnection(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func testPartialBulk(p *page) {
	enqueue(p.store, "jobs", "job", 30, 0)
	fail(p.store, "jobs", 30, "timeout")
	p.visit("messages?state=failed")
	p.click("th input", "")
	p.click("button", "Purge 25")
	p.see("dialog h2", "25")
	check(p.store.Reprocess(ctx, queue.Ref{Queue: "jobs", ID: "job-00015"}))

	p.intercept("/v1/purge-selection", dropConnection)
	p.click("dialog [type=submit]", "")
	p.see("dialog [data-code=unreachable]")
	p.restore()
	p.click("dialog [type=submit]", "")
	p.see("dialog h2", "24", "25")
	p.see("dialog .warning", "job-00015")
	p.wantFailed("jobs", 5)
}

// Stop takes effect after the batch in progress, which has up to 1,000 messages.
func testStoppedBulk(p *page) {
	enqueue(p.store, "jobs", "job", 1234, 0)
	fail(p.store, "jobs", 1234, "timeout")
	held, release := context.WithCancel(p.t.Context())
	p.intercept("/v1/purge-selection", func(w http.ResponseWriter, r *http.Request) {
		<-held.Done()
		p.server.ServeHTTP(w, r)
	})
	p.visit("failures")
	p.click("button", "Purge all")
	p.click("dialog [type=submit]", "")
	p.click("dialog button", "Stop")
	release()
	p.see("dialog:has([type=submit]) h2", "1,234")
	p.see("dialog [role=status]", p.number(int(p.status("jobs").Failed))+" remaining")
}

func testBulkConfirmation(p *page) {
	enqueue(p.store, "jobs", "job", 2, 0)
	fail(p.store, "jobs", 2, "exit status 1: starting\nquota exceeded")
	p.visit("messages?state=failed&key=j:user:1")
	p.see("td", "quota exceeded")
	p.click("button", "Purge matching")
	p.see("dialog:has([type=submit])", "j:user:1")
	const doubleClick = `document.querySelector("dialog [type=submit]").dispatchEvent(new MouseEvent("click", {detail: 2, cancelable: true}))`
	if eval[bool](p.browser, doubleClick) {
		p.t.Fatal("a double click confirmed the purge")
	}

	restarted := must(web.New(p.store, web.Options{Authorize: web.Allow(web.ReadWrite)}))
	defer restarted.Close()
	p.intercept("/v1/", restarted.ServeHTTP)
	p.click("dialog [type=submit]", "Purge 1")
	p.see("dialog [data-code=no_selection]")
	p.click("dialog [type=submit]", "")
	p.click("dialog [type=submit]", "Purge 1")
	p.see("main .empty")
	p.wantFailed("jobs", 1)
}

// An incompleteStore fails the step that follows a change of settings.
type incompleteStore struct{ queue.Store }

func (s incompleteStore) Configure(ctx context.Context, name string, o queue.ConfigureOptions) error {
	check(s.Store.Configure(ctx, name, o))
	return &queue.IncompleteError{Step: "applying the limits", Err: queue.ErrFull}
}

// A change that was committed is shown with its error, and cannot be "cancelled".
func testIncompleteChange(p *page) {
	enqueue(p.store, "jobs", "job", 1, 0)
	failing := must(web.New(incompleteStore{p.store}, web.Options{Authorize: func(*http.Request) web.Access { return web.ReadWrite }}))
	defer failing.Close()
	p.intercept("/v1/configure", failing.ServeHTTP)
	p.visit("limits")
	p.click("td button", "Edit")
	p.fill("[name=concurrency]", "7")
	p.click("dialog [type=submit]", "Save")
	p.see("dialog [data-code=incomplete]", "was committed", "applying the limits")
	p.wait(`$$("dialog button").map((e) => e.textContent.trim()).join() === "Close"`)
}
