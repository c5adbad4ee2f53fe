//go:build unix

package browsertest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// checkWidths checks the layout of the current page on a phone and a desktop.
func (p *page) checkWidths(name string) {
	p.t.Helper()
	for _, width := range []int{390, 1366} {
		p.screen(width, "light")
		if problems := eval[string](p.browser, layoutProblems, width); problems != "" {
			p.t.Errorf("%s at %d px:\n%s", name, width, problems)
		}
		p.screenshot(fmt.Sprintf("%s-%d", name, width))
	}
}

func testHealthBanner(p *page) {
	enqueue(p.store, "emails", "email", 3, 0)
	report := queue.Health{Findings: []queue.Finding{
		{Code: queue.FindingStuckLock, Severity: queue.Outage, Since: time.Now().Add(-time.Hour), Detail: "process 4711 holds the lock and has not finished its commit", Remedy: "resume or end that process, then run holdfast recover"},
		{Code: queue.FindingPaused, Severity: queue.Warning, Queue: "emails", Detail: "3 ready messages wait because the queue is paused", Remedy: "run holdfast resume emails"},
		{Code: queue.FindingUnclaimed, Severity: queue.Warning, Queue: "reports", Detail: "nobody claims 1 ready message", Remedy: "run holdfast work reports"},
	}}
	serveReport := func(w http.ResponseWriter, _ *http.Request) {
		check(json.NewEncoder(w).Encode(wire.HealthOf(report, "--dir /data/data/com.termux/files/home/a-long-directory-name/jobs")))
	}
	p.intercept("/v1/health", serveReport)
	for _, view := range []string{"overview", "failures", "schedules", "limits", "message?queue=emails&id=email-00000", "messages"} {
		p.visit(view)
		p.see(".health [data-code=stuck_lock]", "4711", "holdfast recover --dir")
	}
	p.checkWidths("banner")
	p.click(".health summary", "1 more")
	p.click(".health a", "reports")
	p.wait(`location.hash.includes("queue=reports")`)

	// The banner does not depend on the status.
	p.intercept("/v1/", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/health" {
			serveReport(w, r)
			return
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	p.call("Page.reload", map[string]any{})
	p.wait(`!$("h1") && $("[data-code=unreachable]") && $(".health [data-code=stuck_lock]")`)

	p.restore()
	p.press("r")
	p.wait(`$("h1") && !$(".health")`)
}

func testBlocker(p *page) {
	for _, id := range []string{"first", "second"} {
		must(p.store.Enqueue(ctx, "jobs", queue.Message{ID: id, Key: "k", Payload: []byte("1")}))
	}
	must(p.store.Enqueue(ctx, "jobs", queue.Message{ID: "later", Delay: 48 * time.Hour, Payload: []byte("1")}))
	p.visit("message?queue=jobs&id=later")
	p.see("[data-blocker=schedule] time")
	p.visit("message?queue=jobs&id=second")
	p.see("[data-blocker=key]")
	p.checkWidths("blocker")
	p.click("[data-blocker=key] a", "first")
	p.see("h1", "first")
	p.see("[data-blocker=workers]")
}

func testFailedParents(p *page) {
	node := func(id string, children ...queue.Flow) queue.Flow {
		return queue.Flow{Queue: "jobs", Message: queue.Message{ID: id, Payload: []byte("1")}, Children: children}
	}
	must(p.store.Update(ctx, node("delete", node("upload"))))
	must(p.store.Cancel(ctx, queue.Ref{Queue: "jobs", ID: "upload"}))
	p.visit("failures")
	p.click("td button", "Reprocess")
	p.click("dialog [type=submit]", "Reprocess")
	p.see("dialog .notice", "Skipped 1", "Run without children")
	p.press("Escape")
	p.wantFailed("jobs", 1)

	p.visit("message?queue=jobs&id=delete")
	p.see("main button", "Run without children")
	p.wait(`!$$("main button").some((e) => e.textContent.includes("Reprocess"))`)
	p.checkWidths("lost-child")
	p.confirm("Run without children")
	p.wantFailed("jobs", 0)

	must(p.store.Update(ctx, node("root", node("bad"), node("good"))))
	d := must(p.store.Load(ctx, "jobs", "bad", queue.LoadOptions{}))
	must(p.store.Fail(ctx, d.Receipt, queue.FailOptions{Error: "no"}))
	p.visit("message?queue=jobs&id=root")
	p.confirm("Cancel flow")
	if got := p.status("jobs").Pending; got != 1 {
		p.t.Errorf("%d pending messages, want only the first parent", got)
	}
}

// Every way to reprocess a salvaged message warns that it may have been finished.
func testDoubtful(p *page) {
	from := memory.New(nil)
	defer from.Close()
	must(from.Enqueue(ctx, "jobs", queue.Message{ID: "a", Payload: []byte("1")}))
	d := must(from.Load(ctx, "jobs", "a", queue.LoadOptions{}))
	check(from.SaveCheckpoint(ctx, d.Receipt, []byte("1")))
	must(from.Fail(ctx, d.Receipt, queue.FailOptions{Error: "salvaged"}))
	records := must(core.TransferOf(from).Export(ctx, "", 100)).Records
	for _, r := range records {
		if f, ok := r.Value.(core.Failed); ok {
			f.Message.Meta.Doubtful = true
		}
	}
	check(core.TransferOf(p.store).Import(ctx, "", "", records))

	p.visit("failures")
	p.click("td button", "Reprocess")
	p.click("dialog [type=submit]", "Reprocess")
	p.see("dialog .notice", "Skipped 1", "salvaged")
	p.press("Escape")
	p.visit("message?queue=jobs&id=a")
	for _, label := range []string{"Start over", "Reprocess"} {
		p.click("main button", label)
		p.see("dialog", "could be done twice")
		p.checkWidths("doubtful")
		p.press("Escape")
		p.wait(`!$("dialog")`)
	}
	p.confirm("Reprocess")
	p.wantFailed("jobs", 0)
}
