//go:build unix

package dashboard_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
	"example.com/holdfast/web"
	"example.com/holdfast/web/internal/webtest"
)

const token = "dashboard-test-token-0123456789"

func TestDashboard(t *testing.T) {
	chromium := newBrowser(t)
	for name, test := range map[string]func(*page){
		"incident":        testIncident,
		"partial bulk":    testPartialBulk,
		"stopped bulk":    testStoppedBulk,
		"confirmation":    testBulkConfirmation,
		"message actions": testMessageActions,
		"queue actions":   testQueueActions,
		"flow":            testFlow,
		"health banner":   testHealthBanner,
		"blocker":         testBlocker,
		"failed parents":  testFailedParents,
		"payloads":        testPayloads,
		"untrusted text":  testUntrustedText,
		"session":         testSession,
		"server errors":   testServerErrors,
		"keyboard":        testKeyboard,
		"late response":   testLateResponse,
		"injected faults": testInjectedFaults,
	} {
		if testing.Short() && name != "incident" { // it visits every view
			continue
		}
		t.Run(name, func(t *testing.T) { test(newPage(t, chromium)) })
	}
}

type store struct {
	queue.Store
}

func (store) ID() string { return "5f2c81d0" }

// A page is a tab that is logged in to its own server, which starts empty.
type page struct {
	*browser
	store    queue.Store
	server   *web.Server
	url      string
	override atomic.Pointer[http.ServeMux]
}

func newPage(t *testing.T, chromium *browser) *page {
	p := &page{store: memory.New(nil)}
	p.server = web.New(web.Config{Store: store{Store: p.store}, Location: "/srv/jobs", Token: token, Classify: webtest.Classify})
	var serving sync.WaitGroup // only Serve samples the history
	serving.Go(func() { check(p.server.Serve(t.Context(), must(net.Listen("tcp", "127.0.0.1:0")))) })
	t.Cleanup(serving.Wait)

	p.restore()
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.override.Load().ServeHTTP(w, r) }))
	t.Cleanup(front.Close)
	p.url = front.URL
	p.browser = newTab(t, chromium.ctx)
	run(p.browser, chromedp.Navigate(p.url))
	p.logIn(token)
	p.see("[data-card=Queues] .empty")
	return p
}

// intercept handles the requests that match pattern until restore is called.
func (p *page) intercept(pattern string, handler http.HandlerFunc) {
	mux := http.NewServeMux()
	mux.Handle("/", p.server)
	mux.Handle(pattern, handler)
	p.override.Store(mux)
}

func (p *page) restore() { p.intercept("/v1/", p.server.ServeHTTP) }

func (p *page) logIn(token string) {
	p.t.Helper()
	p.fill("#token", token)
	p.press("Enter")
}

// visit opens a view, refreshes the status and waits for the view to load.
func (p *page) visit(view string) {
	p.t.Helper()
	eval[any](p.browser, `import("/assets/lib/resource.js").then((m) => { location.hash = %q; m.refresh() })`, "#/"+view)
	p.wait(`$("h1") && !$(".loading, dialog")`)
}

func (p *page) reload() {
	p.t.Helper()
	eval[any](p.browser, `window.unloading = true`)
	p.call("Page.reload", map[string]any{})
	p.wait(`!window.unloading && $("h1")`)
}

// confirm clicks a button and accepts the dialog that it opens.
func (p *page) confirm(label string) {
	p.t.Helper()
	p.click("main button", label)
	p.click("dialog [type=submit]", label)
	p.wait(`!$("dialog")`)
}

func (p *page) status(name string) queue.QueueStatus {
	return must(p.store.Status(ctx, queue.StatusOptions{Queues: []string{name}})).Queues[name]
}

func (p *page) wantFailed(name string, want int) {
	p.t.Helper()
	if got := p.status(name).Failed; got != uint64(want) {
		p.t.Fatalf("%s has %d failed messages, want %d", name, got, want)
	}
}

// number formats n as the page does.
func (p *page) number(n int) string { return eval[string](p.browser, `(%d).toLocaleString("en")`, n) }
