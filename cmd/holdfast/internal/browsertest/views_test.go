//go:build unix

package browsertest

import (
	"bytes"
	"encoding/json"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

func testMessageActions(p *page) {
	enqueue(p.store, "jobs", "job", 2, 24*time.Hour)
	inState := func(state string) {
		p.t.Helper()
		p.visit("message?queue=jobs&id=job-00000")
		p.see(".heading .badge", state)
	}
	inState("scheduled")
	p.confirm("Run now")
	claim(p.store, "jobs", 1)
	inState("processing")
	p.confirm("End lease")
	inState("ready")
	fail(p.store, "jobs", 1, stackTrace)
	inState("failed")
	p.wait(`$("pre.error").innerText === %q`, stackTrace)
	p.confirm("Reprocess")
	inState("ready")
	fail(p.store, "jobs", 1, "again")
	inState("failed")
	p.confirm("Purge")
	p.wantFailed("jobs", 0)

	p.visit("message?queue=jobs&id=job-00001")
	p.confirm("Cancel")
	p.see("[data-code=not_found]")
}

func testQueueActions(p *page) {
	seedReports(p.store)
	p.visit("overview?queue=reports")
	for _, label := range []string{"Pause", "Resume"} {
		p.confirm(label)
		if paused := p.status("reports").Paused; paused != (label == "Pause") {
			p.t.Errorf("after %s, Paused = %v", label, paused)
		}
	}

	p.visit("limits")
	p.click("td button", "Edit")
	p.fill("[name=rate]", "30")
	p.press("Enter")
	p.see("dialog [role=alert]")
	p.fill("[name=per_ms]", "1m 30s")
	// Neither the refresh nor the save may undo the other party's edit.
	check(p.store.Configure(ctx, "reports", queue.ConfigureOptions{Concurrency: new(77)}))
	p.see("td", "77")
	p.press("Enter")
	p.wait(`!$("dialog")`)
	if got, want := p.status("reports").Settings, (queue.Settings{Concurrency: 77, Rate: queue.Rate{Count: 30, Per: 90 * time.Second}}); got != want {
		p.t.Errorf("settings = %+v, want %+v", got, want)
	}

	p.visit("schedules")
	p.click("[data-row]", "daily-digest")
	p.see("dialog pre", `"month": 11`)
	p.see("dialog dl", "Skip the new run", "Skipped runs0")
	p.press("Escape")
	p.see(".last-run", "Never")
	p.confirm("Run now")
	p.see(".last-run a", "ready")
	p.confirm("Delete")
	p.see(".empty")
}

func testFlow(p *page) {
	seedReports(p.store)
	p.visit("message?queue=reports&id=refunds")
	p.see(".flow > li > .node", "monthly", "blocked")
	p.click(".flow [aria-expanded=false]", "")
	p.see(".flow ul ul", "payroll")
	p.click(".flow a", "orders")
	p.see("[data-card=Result]", "9007199254740993")
	p.visit("messages?q=orders")
	p.see(".node", "orders", "completed")
}

func testPayloads(p *page) {
	show := func(id, payload string) {
		must(p.store.Enqueue(ctx, "jobs", queue.Message{ID: id, Payload: []byte(payload)}))
		p.visit("message?queue=jobs&id=" + id)
	}
	const exact = `{"b":12345678901234567890, "b":1.0e+400,"1":[[],{},[null,-0]],"s":"\"{,:\u0041\\","emoji":"❤️"}`
	var want bytes.Buffer
	check(json.Indent(&want, []byte(exact), "", "  "))
	show("exact", exact)
	p.wait(`$("pre").textContent === %q`, want.String())

	show("large", `"`+strings.Repeat(`\n`, 300_000)+`"`)
	p.wait(`$("[data-card=Payload] .notice") && $("pre").textContent.length < 100000`)
}

func testUntrustedText(p *page) {
	const text, shown = "<img src=x>\u202egpj\u200b\u2066", `<img src=x>\u202egpj\u200b\u2066`
	must(p.store.Enqueue(ctx, "__proto__", queue.Message{
		ID: "constructor", Key: text, Payload: []byte(`"` + text + `"`), Headers: map[string]string{"note": text},
	}))
	fail(p.store, "__proto__", 1, text)
	escaped := func(selector string) {
		p.t.Helper()
		p.see(selector, shown)
		p.wait(`!$("img[src=x]") && !/[\u202e\u200b\u2066]/.test(document.documentElement.outerHTML)`)
	}
	p.visit("messages")
	escaped("td .cause")
	escaped("td .preview")
	p.click("[data-row]", "constructor")
	for _, card := range []string{"Error", "Payload", "Headers", "Details"} {
		escaped("[data-card=" + card + "]")
	}
	p.visit("failures")
	escaped("td .preview")
	p.click("td button", "Purge")
	escaped("dialog")
	p.visit("message?queue=jobs&id=" + text)
	escaped("title")
}
