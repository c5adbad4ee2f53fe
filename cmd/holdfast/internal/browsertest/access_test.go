//go:build unix

package browsertest

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/chromedp/chromedp"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/web"
)

// open loads a new document, even if only the fragment differs.
func (b *browser) open(url string) {
	b.t.Helper()
	run(b, chromedp.Navigate("about:blank"))
	run(b, chromedp.Navigate(url))
}

func testSession(p *page) {
	enqueue(p.store, "jobs", "job", 1, 0)
	p.visit("messages")
	p.click("[data-row]", "job-00000")
	p.see("pre", "locale")
	p.reload()
	p.see("pre", "locale")
	p.wait(`sessionStorage.length === 1 && !localStorage.length && !document.cookie`)

	other := newTab(p.t, p.ctx)
	other.open(eval[string](p.browser, "location.href"))
	other.see("pre", "locale")
	other.click("[aria-label='Log out']", "")
	p.see(".login")

	link := p.server.LoginLink(web.ReadWrite)
	eval[any](p.browser, "location.hash = %q", link)
	p.see("[data-row]", "jobs")
	p.wait(`!location.href.includes("login")`)
	other.see("pre", "locale")

	p.click("[aria-label='Log out']", "")
	other.see(".login")
	p.open(p.url + link)
	p.see("[data-code=bad_link]")
}

// serveProcess is a subprocess that prints a login link and serves until it is
// killed.
func serveProcess([]string) error {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	server := newServer(memory.New(nil))
	fmt.Printf("http://%s/%s\n", l.Addr(), server.LoginLink(web.ReadWrite))
	return server.Serve(ctx, l)
}

// A program that takes over the port of a killed server learns nothing that the
// next server accepts, although that one has the same token.
func testPortTakeover(p *page) {
	cmd := testrun.RoleCommand(p.t, "serve")
	out := must(cmd.StdoutPipe())
	check(cmd.Start())
	kill := func() {
		_ = cmd.Process.Kill() // it may be dead
		_ = cmd.Wait()
	}
	defer kill()
	link := must(url.Parse(strings.TrimSpace(must(bufio.NewReader(out).ReadString('\n')))))
	p.open(link.String())
	p.see("[data-card=Queues] .empty")
	kill()

	stolen := make(chan *http.Request, 1)
	var handler atomic.Pointer[http.HandlerFunc]
	handler.Store(new(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case stolen <- r.Clone(ctx):
		default:
		}
		w.WriteHeader(http.StatusBadGateway)
	})))
	attacker := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*handler.Load())(w, r) })}
	go attacker.Serve(must(net.Listen("tcp", link.Host)))
	defer attacker.Close()
	p.press("r")
	r := <-stolen

	// By serving a page, the attacker could also read the browser's storage.
	seen := fmt.Sprint(r.URL, r.Header) + eval[string](p.browser, `JSON.stringify([location.href, sessionStorage, localStorage, document.cookie])`)
	if strings.Contains(seen, token) || r.Header.Get("Cookie") != "" || r.Header.Get("Holdfast-Session") == "" {
		p.t.Errorf("the attacker saw %s, want only a session", seen)
	}
	w := httptest.NewRecorder()
	p.server.ServeHTTP(w, r)
	if w.Code != http.StatusUnauthorized {
		p.t.Errorf("the next server answered the stolen request with %d", w.Code)
	}
	handler.Store(new(http.HandlerFunc(p.server.ServeHTTP)))
	p.press("r")
	p.see(".login")
}

// mount opens the dashboard inside an application whose login uses a cookie.
func (p *page) mount(access web.Access) (app *httptest.Server) {
	dashboard := must(web.New(p.store, web.Options{Authorize: web.Allow(access)}))
	p.t.Cleanup(dashboard.Close)
	mux := http.NewServeMux()
	mux.HandleFunc("/admin/login", func(w http.ResponseWriter, r *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "user", Value: "ann"})
		http.Redirect(w, r, "/admin/jobs", http.StatusFound)
	})
	mux.HandleFunc("/admin/jobs/", func(w http.ResponseWriter, r *http.Request) {
		if _, err := r.Cookie("user"); err != nil {
			http.Redirect(w, r, "/admin/login", http.StatusFound)
			return
		}
		dashboard.ServeHTTP(w, r)
	})
	app = httptest.NewServer(mux)
	p.t.Cleanup(app.Close)
	p.open(app.URL + "/admin/jobs")
	p.see("[data-card=Queues]")
	return app
}

func (p *page) pause(name string) {
	p.t.Helper()
	p.visit("overview?queue=" + name)
	p.confirm("Pause")
	if !p.status(name).Paused {
		p.t.Errorf("%s is not paused", name)
	}
}

func testMounted(p *page) {
	enqueue(p.store, "jobs", "job", 1, 0)
	app := p.mount(web.ReadWrite)
	p.pause("jobs")
	p.wait(`!$("[aria-label='Log out']")`)
	p.screenshot("mounted")

	// A page on another port gets the cookie sent along, but changes nothing.
	evil := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!doctype html><form method="post" enctype="text/plain" action="%s/admin/jobs/v1/resume"></form>`, app.URL)
	}))
	defer evil.Close()
	other := newTab(p.t, p.ctx)
	other.open(evil.URL)
	eval[any](other, `document.forms[0].submit()`)
	other.see("body", "cross-origin")

	p.call("Network.clearBrowserCookies", map[string]any{})
	p.press("r")
	p.see("[data-code=login]")
}

// offersChange is true if the page has a control that changes the store.
const offersChange = `$$("main button, main [type=checkbox]").some((e) =>
	e.matches("input") || /Pause|Resume|Edit|Reprocess|Purge|Delete|Cancel|Run now|End lease/.test(e.textContent))`

func testReadOnly(p *page) {
	seedIncident(p.store, 10)
	seedDeliveries(p.store)
	for access, want := range map[web.Access]bool{web.ReadWrite: true, web.ReadOnly: false} {
		p.mount(access)
		for view, loaded := range map[string]string{
			"overview?queue=emails": "td", "messages?queue=emails": "td", "messages?state=failed": "td",
			"failures": "td", "schedules": "td", "limits": "td", "groups?queue=deliveries": "td",
			"message?queue=emails&id=email-00000": "pre", "message?queue=reminders&id=running-00000": "pre",
		} {
			p.visit(view)
			p.see(loaded)
			p.wait("%s === %t", offersChange, want)
		}
	}
	if *screenshots != "" {
		p.mount(web.ReadOnly)
		p.visit("failures")
		for _, width := range []int{390, 1366} {
			p.screen(width, "light")
			p.see("td")
			p.screenshot(fmt.Sprint("read-only-", width))
		}
	}
}

// The proxy adds a prefix and replaces Host, and its origin has no TLS, so the
// browser sends neither Sec-Fetch-Site nor a matching Origin.
func testProxy(p *page) {
	enqueue(p.store, "jobs", "job", 1, 0)
	proxy := httptest.NewServer(http.StripPrefix("/jobs", &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { r.SetURL(must(url.Parse(p.url))) },
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) {}, // the page aborts requests
	}))
	defer proxy.Close()
	p.open(strings.Replace(proxy.URL, "127.0.0.1", "jobs.test", 1) + "/jobs/" + p.server.LoginLink(web.ReadWrite))
	p.see("[data-card=Queues]")
	p.pause("jobs")
}
