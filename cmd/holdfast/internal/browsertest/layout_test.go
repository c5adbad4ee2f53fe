//go:build unix

package browsertest

import (
	"fmt"
	"strings"
)

// layoutProblems is a script that lists what makes the page hard to use at a width.
const layoutProblems = `((width) => {
	const problems = [];
	const { scrollWidth, scrollHeight } = document.documentElement;
	if (scrollWidth > width) problems.push("too wide: " + scrollWidth);
	if (scrollHeight > 2500) problems.push("too tall: " + scrollHeight);
	for (const e of document.querySelectorAll("button, input, select, nav a, [data-row]")) {
		if (!e.checkVisibility()) continue;
		const target = e.closest("label") ?? e;
		if (!e.ariaLabel && !target.textContent) problems.push("unnamed: " + e.outerHTML);
		if (width < 600 && target.offsetHeight < 44) problems.push("too small: " + e.outerHTML);
	}
	for (const e of document.querySelectorAll(".name")) {
		if (e.scrollWidth > e.clientWidth + 1) problems.push("end cut off: " + e.title);
	}
	for (const e of document.querySelectorAll(".toolbar > a")) {
		if (e.offsetHeight > 50) problems.push("squeezed: " + e.textContent);
	}
	return problems.join("\n");
})(%d)`

// checkLayouts visits every view of the incident at both widths.
func checkLayouts(p *page) {
	seedDeliveries(p.store)
	must(p.store.RunPeriodic(ctx, "reports", "daily-digest"))
	for _, width := range []int{390, 1366} {
		p.screen(width, "light")
		p.reload() // the page size depends on the width
		for _, v := range []struct{ name, view, button, loaded string }{
			{"messages", "messages?queue=thumbnails", "", "td"},
			{"failed", "messages?state=failed", "", "td"},
			{"failures", "failures", "", "td"},
			{"filtered", "failures?q=smtp", "", "td"},
			{"purge", "failures", "Purge all", "dialog [type=submit]"},
			{"message", "message?queue=emails&id=email-00000", "", "pre"},
			{"flow", "message?queue=reports&id=refunds", "", ".flow .completed"},
			{"completed", "messages?state=completed", "", "td"},
			{"timeline", "message?queue=deliveries&id=invoice", "", ".timeline"},
			{"long-timeline", "message?queue=deliveries&id=upload", "", ".timeline"},
			{"time-range", "messages?state=completed", "Time range", "dialog input"},
			{"groups", "groups?queue=deliveries", "", "td"},
			{"schedules", "schedules", "", "td"},
			{"limits", "limits", "", "td"},
			{"edit-limits", "limits", "Edit", "dialog input"},
			{"overview", "overview", "", "canvas"},
		} {
			p.visit(v.view)
			if v.button != "" {
				p.click("main button", v.button)
			}
			p.see(v.loaded)
			if problems := eval[string](p.browser, layoutProblems, width); problems != "" {
				p.t.Errorf("%s at %d px:\n%s", v.name, width, problems)
			}
			for _, scheme := range []string{"dark", "light"} {
				if *screenshots != "" {
					p.screen(width, scheme)
					p.wantTheme(scheme)
					p.screenshot(fmt.Sprintf("%s-%d-%s", v.name, width, scheme))
				}
			}
		}
	}
}

func (p *page) wantTheme(scheme string) {
	p.t.Helper()
	p.wait(`getComputedStyle(document.body).colorScheme === %q`, scheme)
}

// testInjectedFaults shows that the layout and console checks can fail, and that
// the Content-Security-Policy refuses markup built from strings.
func testInjectedFaults(p *page) {
	eval[any](p.browser, `{
		const button = document.body.appendChild(document.createElement("button"));
		button.style.cssText = "width: 3000px; margin-top: 3000px";
		try { button.innerHTML = "<b>markup</b>" } catch { console.error("markup refused") }
	}`)
	got := eval[string](p.browser, layoutProblems, 390) + strings.Join(p.takeConsole(), "\n")
	for _, want := range []string{"too wide", "too tall", "unnamed", "too small", "markup refused"} {
		if !strings.Contains(got, want) {
			p.t.Errorf("%q was not reported in:\n%s", want, got)
		}
	}
}
