//go:build unix

package browsertest

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"example.com/holdfast/cmd/holdfast/internal/server"
	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/queue"
	"example.com/holdfast/web"
)

const token = "dashboard-test-token-0123456789"

func TestMain(m *testing.M) {
	testrun.Main(m, map[string]func([]string) error{"serve": serveProcess})
}

func TestDashboard(t *testing.T) {
	chromium := newBrowser(t)
	for name, test := range map[string]func(*page){
		"incident":        testIncident,
		"recent failures": testRecentFailures,
		"bulk filters":    testBulkFilters,
		"partial bulk":    testPartialBulk,
		"stopped bulk":    testStoppedBulk,
		"confirmation":    testBulkConfirmation,
		"message actions": testMessageActions,
		"queue actions":   testQueueActions,
		"incomplete":      testIncompleteChange,
		"flow":            testFlow,
		"history":         testHistory,
		"groups":          testGroups,
		"health banner":   testHealthBanner,
		"blocker":         testBlocker,
		"failed parents":  testFailedParents,
		"doubtful":        testDoubtful,
		"payloads":        testPayloads,
		"untrusted text":  testUntrustedText,
		"session":         testSession,
		"port takeover":   testPortTakeover,
		"mounted":         testMounted,
		"read-only":       testReadOnly,
		"proxy":           testProxy,
		"server errors":   testServerErrors,
		"keyboard":        testKeyboard,
		"late response":   testLateResponse,
		"injected faults": testInjectedFaults,
	} {
		if testing.Short() && name != "incident" { // it visits every view
			continue
		}
		t.Run(name, func(t *testing.T) {
			if name != "untrusted text" && name != "injected faults" {
				testrun.NeedFull(t, "takes seconds in the browser")
			}
			test(newPage(t, chromium))
		})
	}
}

// A page is a tab that is logged in to its own server, which starts empty.
type page struct {
	*browser
	store    queue.Store
	server   *server.Server
	url      string
	override atomic.Pointer[http.ServeMux]
	behind   atomic.Int64 // the time.Duration by which the store's clock is behind
}

func newServer(store queue.Store) *server.Server {
	return must(server.New(store, server.Config{Token: token, Web: web.Options{Location: "/srv/jobs"}}))
}

func newPage(t *testing.T, chromium *browser) *page {
	// The store is a day old, so that a test can add messages in the past.
	p := &page{}
	p.behind.Store(int64(24 * time.Hour))
	p.store = memory.New(&memory.Options{Now: func() time.Time { return time.Now().Add(-time.Duration(p.behind.Load())) }})
	p.behind.Store(0)
	p.server = newServer(p.store)
	t.Cleanup(p.server.Close)
	p.restore()
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.override.Load().ServeHTTP(w, r) }))
	t.Cleanup(front.Close)
	p.url = front.URL + "/"
	p.browser = newTab(t, chromium.ctx)
	run(p.browser, chromedp.Navigate(p.url+p.server.LoginLink(web.ReadWrite)))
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

// visit opens a view, refreshes the status and waits for the view to load.
func (p *page) visit(view string) {
	p.t.Helper()
	eval[any](p.browser, `import("./assets/lib/resource.js").then((m) => { location.hash = %q; m.refresh() })`, "#/"+view)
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
