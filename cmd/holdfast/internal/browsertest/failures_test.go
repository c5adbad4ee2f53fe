//go:build unix

package browsertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// failOne enqueues a message and fails it at once.
func failOne(s queue.Store, name string, m queue.Message, cause string) {
	m.Payload = fmt.Appendf(nil, `{ "order": %q, "customer": "ann@example.com", "total": 4200 }`, m.ID)
	must(s.Enqueue(ctx, name, m))
	fail(s, name, 1, cause)
}

// failedIDs returns the sorted IDs of all failed messages.
func (p *page) failedIDs() (ids []string) {
	for _, e := range must(p.store.List(ctx, "", queue.ListOptions{State: queue.Failed})).Entries {
		ids = append(ids, e.ID)
	}
	slices.Sort(ids)
	return ids
}

// finishBulk presses a button for a bulk action, and follows it to its end.
func (p *page) finishBulk(button string, count int) {
	p.t.Helper()
	p.click(".toolbar button", button)
	p.click("dialog [type=submit]", fmt.Sprint(" ", count))
	p.see("dialog [role=status]", fmt.Sprint(count, " done, 0 skipped, 0 remaining"))
	p.click("dialog button", "Close")
}

// visibleText is a script that reports whether the first error in a list shows a
// text. It asks what is at the text's position, so a clipped text does not count.
const visibleText = `((text) => {
	const error = document.querySelector(".cause, .pattern");
	const range = new Range();
	range.setStart(error.firstChild, error.textContent.indexOf(text));
	range.setEnd(error.firstChild, range.startOffset + text.length);
	const { right, bottom } = [...range.getClientRects()].at(-1);
	return document.elementFromPoint(right - 2, bottom - 2) === error;
})(%q)`

// testRecentFailures reprocesses the failures of the last 12 hours, from both
// lists and at both widths.
func testRecentFailures(p *page) {
	url := "https://hooks.example.com/v2/tenants/acme/orders/404?signature=" + strings.Repeat("5f3a", 20)
	cause := "deliver webhook: POST " + url + ": HTTP 503 Service Unavailable: " + strings.Repeat("upstream is overloaded; ", 12) + "try again later"
	p.behind.Store(int64(13 * time.Hour))
	failOne(p.store, "webhooks", queue.Message{ID: "yesterday"}, cause)
	p.behind.Store(0)

	for _, width := range []int{390, 1366} {
		p.screen(width, "light")
		for _, view := range []string{"failures", "messages?state=failed"} {
			name, _, _ := strings.Cut(view, "?")
			prefix := fmt.Sprint(name, "-", width)
			failOne(p.store, "webhooks", queue.Message{ID: prefix + "-a", Kind: "order.paid", Group: "acme", Key: "order:17"}, "dial tcp 10.0.0.7:443: connection refused")
			failOne(p.store, "webhooks", queue.Message{ID: prefix + "-with-an-id-that-is-too-long-for-a-phone", Kind: "order.paid"}, cause)
			failOne(p.store, "webhooks", queue.Message{ID: prefix + "-c", Kind: "order.paid"}, cause)
			p.visit(view)
			p.click("main button", "Time range")
			p.click("dialog button", "Last 12h")
			p.see(".toolbar button", "Reprocess matching")
			p.see(".preview", `{"order":"`+prefix)

			p.screenshot("recent-" + prefix)
			if !eval[bool](p.browser, visibleText, "HTTP 503") {
				p.t.Errorf("%s: the status code is cut off", prefix)
			}
			if top := eval[float64](p.browser, `document.querySelector("tbody").getBoundingClientRect().top / innerHeight`); top > 0.5 {
				p.t.Errorf("%s: the filters fill %.0f%% of the screen", prefix, 100*top)
			}

			p.finishBulk("Reprocess matching", 3)
			p.see("main .empty", "No matching")
			if got := p.failedIDs(); !slices.Equal(got, []string{"yesterday"}) {
				p.t.Fatalf("%s: still failed: %q", prefix, got)
			}
			for _, d := range claim(p.store, "webhooks", 3) {
				check(p.store.Ack(ctx, d.Receipt))
			}
		}
	}
}

// testBulkFilters purges with all filters set. Each filter alone spares one message.
func testBulkFilters(p *page) {
	const name, cause = "jobs", "timeout after 5s"
	hoursAgo := func(n time.Duration) string { return time.Now().Add(-n * time.Hour).UTC().Format(time.RFC3339) }
	like := func(id string) queue.Message { return queue.Message{ID: id, Key: "k", Group: "g", Kind: "mail"} }
	p.behind.Store(int64(3 * time.Hour))
	failOne(p.store, name, like("since"), cause)
	p.behind.Store(int64(90 * time.Minute))
	failOne(p.store, "other", like("queue"), cause)
	failOne(p.store, name, like("q"), "refused")
	failOne(p.store, name, queue.Message{ID: "key", Group: "g", Kind: "mail"}, cause)
	failOne(p.store, name, queue.Message{ID: "group", Key: "k", Kind: "mail"}, cause)
	failOne(p.store, name, queue.Message{ID: "kind", Key: "k", Group: "g"}, cause)
	for _, id := range []string{"a", "b"} {
		failOne(p.store, name, like(id), cause)
	}
	failOne(p.store, name, like("pattern"), "timeout in the handler")
	p.behind.Store(0)
	failOne(p.store, name, like("until"), cause)

	filters := "queue=jobs&q=timeout&key=k&group=g&kind=mail&since=" + hoursAgo(2) + "&until=" + hoursAgo(1)
	p.visit("failures?" + filters)
	p.see(".toolbar a", "3 messages in 2 error patterns")
	p.click("[data-row]", "timeout after")
	p.wait(`$$("[data-row]").map((e) => e.ariaLabel).sort().join() === "a,b"`)
	p.finishBulk("Purge matching", 2)
	p.visit("failures?" + filters)
	p.finishBulk("Purge matching", 1)
	if got, want := strings.Join(p.failedIDs(), " "), "group key kind q queue since until"; got != want {
		p.t.Errorf("still failed: %s, want %s", got, want)
	}

	// An empty parameter in a link is no filter.
	p.visit("failures?queue=other&kind=")
	p.finishBulk("Purge all", 1)
}
