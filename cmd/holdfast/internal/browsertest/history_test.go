//go:build unix

package browsertest

import (
	"fmt"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// seedDeliveries fills the queue "deliveries" with groups, finished messages of
// two kinds and an expired one. The message "invoice" completes at its third
// attempt, and "upload" has failed after many attempts and steps.
func seedDeliveries(s queue.Store) {
	const name = "deliveries"
	check(s.Configure(ctx, name, queue.ConfigureOptions{Retention: new(time.Hour), GroupConcurrency: new(1)}))
	add := func(m queue.Message) {
		m.Payload = []byte(`{"url":"https://hooks.example.com/orders"}`)
		must(s.Enqueue(ctx, name, m))
	}
	var steps []rules.Step
	attempt := func(newSteps ...string) queue.Receipt {
		r := claim(s, name, 1)[0].Receipt
		for _, step := range newSteps {
			steps = append(steps, rules.Step{Name: step, Attempt: r.Attempt, At: time.Now().UnixMilli(), Result: []byte("true")})
			check(s.SaveCheckpoint(ctx, r, must(rules.EncodeSteps(steps))))
		}
		return r
	}
	retry := func(r queue.Receipt, cause string) {
		must(s.Retry(ctx, r, queue.RetryOptions{Error: cause, MaxFailures: 100}))
	}

	add(queue.Message{ID: "invoice", Kind: "invoice.paid", Group: "acme"})
	retry(attempt("render", "sign"), "POST https://hooks.example.com/orders: HTTP 501")
	retry(attempt(), "POST https://hooks.example.com/orders: HTTP 502")
	must(s.Update(ctx, queue.AckChange{Receipt: attempt("send"), Result: []byte(`{"status":200}`)}))

	steps = nil
	add(queue.Message{ID: "upload", Kind: "export.ready", Group: "globex"})
	for i := range 20 {
		retry(attempt(fmt.Sprint("chunk-", i)), "connection reset")
	}
	must(s.Fail(ctx, attempt("a", "b", "c", "d", "verify"), queue.FailOptions{Error: "checksum mismatch"}))

	add(queue.Message{ID: "welcome", Kind: "user.created", Group: "globex"})
	check(s.Ack(ctx, attempt()))
	add(queue.Message{ID: "one-time-code", Kind: "login.code", NotAfter: time.Now().Add(-time.Minute)})

	for i := range 30 {
		add(queue.Message{Kind: "invoice.paid", Group: fmt.Sprintf("tenant-%02d", i)})
	}
	claim(s, name, 2)
	check(s.Pause(ctx, name, queue.PauseOptions{Group: "tenant-03", For: 10 * time.Minute}))
}

func testHistory(p *page) {
	seedDeliveries(p.store)
	rows := func(ids string) {
		p.t.Helper()
		p.wait(`!$(".loading") && $$("[data-row]").map((e) => e.ariaLabel).sort().join() === %q`, ids)
	}
	p.visit("messages?queue=deliveries&state=expired")
	rows("one-time-code")
	p.click(".tabs a", "Completed")
	rows("invoice,welcome")
	p.wait(`!$("[data-code=no_retention]")`)

	p.click("main button", "Time range")
	eval[any](p.browser, `document.querySelector("[name=until]").value = "2001-01-01T00:00"`)
	p.click("dialog button", "Apply")
	rows("")
	p.click("main button", "Time range")
	p.click("dialog button", "Last 1h")
	rows("invoice,welcome")
	p.fill("[data-param=kind] input", "invoice.paid")
	rows("invoice")

	p.click("[data-row]", "invoice")
	p.see(".timeline > :nth-child(1)", "retried", "worker-1", "sign", "HTTP 501")
	p.see(".timeline > :nth-child(2)", "HTTP 502")
	p.see(".timeline > :nth-child(3)", "completed", "send")
	p.see("[data-card=Payload]", "hooks.example.com")
	p.wait("!%s", offersChange)

	// The steps of dropped attempts are still shown.
	p.visit("message?queue=deliveries&id=upload")
	p.click("main button", "Show earlier")
	p.see(".timeline", "No longer in the history")
	p.wait(`$$(".steps li").length === 25`)

	// A bulk action keeps to the kind.
	enqueue(p.store, "jobs", "job", 1, 0)
	fail(p.store, "jobs", 1, "no")
	p.visit("messages?state=failed&kind=export.ready")
	p.click("main button", "Purge matching")
	p.see("dialog", "1 failed message", "export.ready")
	p.press("Escape")

	p.visit("messages?queue=jobs&state=completed")
	p.see("[data-code=no_retention]", "jobs")
}

func testGroups(p *page) {
	seedDeliveries(p.store)
	p.visit("groups")
	p.see("tr", "tenant-00", "at limit")
	p.see("tr", "tenant-03", "resumes in")
	p.click(".pager button", "Next")
	p.see("tr:last-child", "tenant-29")

	p.fill(".filter input", "tenant-12")
	p.wait(`$$("tbody tr").length === 1`)
	p.click("td button", "Pause")
	p.fill("[name=for]", "2h 30s")
	p.press("Enter")
	p.see("tr", "tenant-12", "resumes in 2h")
	p.confirm("Resume")
	p.see("td button", "Pause")
	if p.status("deliveries").Paused {
		p.t.Error("the queue is paused, not only its group")
	}

	p.click("[data-row]", "tenant-12")
	p.see(".chip", "tenant-12")
	p.wait(`$$("[data-row]").length === 1`)

	// A bulk action keeps to the group.
	enqueue(p.store, "jobs", "job", 1, 0)
	fail(p.store, "jobs", 1, "no")
	p.visit("failures?group=globex")
	p.click("main button", "Purge matching")
	p.see("dialog", "1 failed message", "globex")
	p.press("Escape")

	check(p.store.Configure(ctx, "deliveries", queue.ConfigureOptions{MaxPending: new(28)}))
	p.visit("limits")
	p.see("tr", "deliveries", "full", "1 at once", "28 of 28")
}
