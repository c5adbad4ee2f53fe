//go:build unix

package browsertest

import (
	"net/http"
	"sync"

	"example.com/holdfast/queue"
)

func testServerErrors(p *page) {
	enqueue(p.store, "jobs", "job", 1, 0)
	p.visit("messages")
	p.intercept("/v1/", dropConnection)
	p.press("r")
	p.see("main > [data-code=unreachable]")
	p.see("[data-row]", "job-00000")

	p.restore()
	p.press("r")
	p.wait(`!$("[role=alert]")`)
}

func testKeyboard(p *page) {
	enqueue(p.store, "jobs", "job", 5, 0)
	fail(p.store, "jobs", 5, "timeout")
	p.press("3")
	p.see("[data-row]", "timeout")
	p.press("j", "Enter")
	p.see("[data-row]", "job-00000")
	p.press("j", "j", "j", "k", "x", "j")
	p.see("a:focus", "job-00002")

	// When a refresh removes the focused row, the next one takes over.
	check(p.store.Purge(ctx, queue.Ref{Queue: "jobs", ID: "job-00002"}))
	p.see("a:focus", "job-00001")
	p.see("tr:has(:checked)", "job-00003")

	p.press("?")
	p.see("dialog:modal kbd")
	p.press("Escape")
	p.see("a:focus", "job-00001")
	p.press("/", "j", "t")
	p.wait(`$("#search:focus").value === "jt"`)

	p.screen(1366, "dark")
	p.wantTheme("dark")
	p.press("Escape", "t")
	p.wantTheme("light")
	p.reload()
	p.wantTheme("light")
	p.press("t") // local storage outlives the test
}

// A request for a view that the user has left is aborted and changes nothing.
func testLateResponse(p *page) {
	enqueue(p.store, "jobs", "job", 1, 0)
	p.visit("messages")
	started, aborted := make(chan struct{}), make(chan struct{})
	var once sync.Once
	p.intercept("/v1/messages", func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("state") == "blocked" {
			once.Do(func() {
				close(started)
				<-r.Context().Done()
				close(aborted)
			})
		}
		p.server.ServeHTTP(w, r)
	})
	p.click(".tabs a", "Blocked")
	<-started
	p.wait(`$(".loading") && !$("td")`)
	p.click(".tabs a", "Ready")
	<-aborted
	p.wait(`$("td") && !$("[role=alert]")`)
}
