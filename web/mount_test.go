//go:build unix

package web_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/web"
)

func muxWith(h http.Handler, patterns ...string) http.Handler {
	mux := http.NewServeMux()
	for _, pattern := range patterns {
		mux.Handle(pattern, h)
	}
	return mux
}

func newPrefixed(t *testing.T, prefix string) http.Handler {
	h, err := web.New(memory.New(nil), web.Options{Authorize: web.Allow(web.ReadWrite), Prefix: prefix})
	check(t, err)
	t.Cleanup(h.Close)
	return h
}

func proxyTo(t *testing.T, h http.Handler) http.Handler {
	backend := httptest.NewServer(h)
	t.Cleanup(backend.Close)
	target, err := url.Parse(backend.URL)
	check(t, err)
	return httputil.NewSingleHostReverseProxy(target)
}

func TestMounts(t *testing.T) {
	h, _ := newHandler(t, web.ReadWrite)
	const jobs = "/admin/jobs"
	prefixed := newPrefixed(t, jobs)
	for name, c := range map[string]struct {
		prefix string
		app    http.Handler
	}{
		"root":                     {"", h},
		"ServeMux":                 {jobs, muxWith(h, jobs+"/")},
		"both patterns":            {jobs, muxWith(h, jobs, jobs+"/")},
		"StripPrefix":              {jobs, muxWith(http.StripPrefix(jobs, h), jobs, jobs+"/")},
		"StripPrefix with slash":   {jobs, muxWith(http.StripPrefix(jobs+"/", h), jobs+"/")},
		"nested":                   {jobs, http.StripPrefix("/admin", muxWith(h, "/jobs", "/jobs/"))},
		"another router":           {jobs, prefixed},
		"Prefix with slash":        {jobs, newPrefixed(t, jobs+"/")},
		"Prefix and StripPrefix":   {jobs, http.StripPrefix("/admin", prefixed)},
		"Prefix and parts":         {jobs, muxWith(prefixed, jobs+"/", jobs+"/assets/", jobs+"/v1/", jobs+"/healthz")},
		"StripPrefix and parts":    {jobs, muxWith(http.StripPrefix(jobs, h), jobs+"/", jobs+"/assets/", jobs+"/v1/enqueue")},
		"StripPrefix alone":        {jobs, http.StripPrefix(jobs, h)},
		"wider pattern":            {jobs, muxWith(http.StripPrefix(jobs, h), "/admin/")},
		"stripped twice":           {jobs, http.StripPrefix("/admin", muxWith(http.StripPrefix("/jobs", h), "/jobs", "/jobs/"))},
		"nested wildcard":          {jobs, http.StripPrefix("/admin", muxWith(h, "/{tenant}", "/{tenant}/"))},
		"wildcard below a version": {"/v1/acme", http.StripPrefix("/v1", muxWith(h, "/{tenant}", "/{tenant}/"))},
		"methods":                  {jobs, muxWith(h, "GET "+jobs+"/", "POST "+jobs+"/")},
		"tenant like an endpoint":  {"/metricsco/jobs", muxWith(h, "/{tenant}/jobs/")},
		"rest wildcard":            {"/api/v1/messages", muxWith(h, "/api/v1/messages/{rest...}")},
		"wildcard":                 {"/a%20b/jobs", muxWith(h, "/{tenant}/jobs/")},
		"version in the prefix":    {"/api/v1/jobs", muxWith(h, "/api/v1/jobs/")},
		"endpoint in the prefix":   {"/metrics/v1/status", muxWith(h, "/metrics/v1/status/")},
		"stripped endpoint":        {"/v1", muxWith(http.StripPrefix("/v1", h), "/v1/")},
		"proxy":                    {jobs, proxyTo(t, prefixed)},
		"proxy that strips":        {jobs, muxWith(http.StripPrefix(jobs, proxyTo(t, h)), jobs+"/")},
	} {
		t.Run(name, func(t *testing.T) {
			app := httptest.NewServer(c.app)
			defer app.Close()
			for path, want := range map[string]string{
				"": "<!doctype html>", "/": "<!doctype html>", "/assets/app.js": "import ", "/openapi.json": `"openapi"`,
				"/v1/status?queue=q": `"ready"`, "/metrics": "holdfast_up 1", "/healthz": `"healthy"`,
				"/v1/nothing": `"no_route"`, "/assets/nothing": `"no_route"`, "/v1/enqueue": `"method"`,
				"/metric": "Options.Prefix", "/metric/": `"no_route"`, "/assets": `"no_route"`,
			} {
				response, err := app.Client().Get(app.URL + c.prefix + path)
				check(t, err)
				body, err := io.ReadAll(response.Body)
				check(t, err)
				response.Body.Close()
				if !strings.Contains(string(body), want) {
					t.Errorf("%q: got %s %.100s, want %s", path, response.Status, body, want)
				}
				if final := response.Request.URL.EscapedPath(); path == "" && c.prefix != "" && final != c.prefix+"/" {
					t.Errorf("the dashboard is at %s, where its links do not work", final)
				}
			}
			if w := send(c.app, "POST "+c.prefix+"/v1/enqueue"); w.Code != http.StatusOK {
				t.Errorf("enqueue: got %d %s", w.Code, w.Body)
			}
			for _, alias := range []string{
				"/x/v1/enqueue", "/healthz/v1/enqueue", "/assets/v1/enqueue", "/assets/%2e%2e/v1/enqueue", "/v1/v1/enqueue",
				"/v1%2Fenqueue", "/v1%2fenqueue", "/v1/%65nqueue", "//v1/enqueue", "/./v1/enqueue", "/v1/enqueue/",
				"/jobs/v1/enqueue", jobs + "/v1/enqueue",
			} {
				if w := send(c.app, "POST "+c.prefix+alias); w.Code == http.StatusOK {
					t.Errorf("%s led to the API", alias)
				}
			}
			for _, separator := range []string{"", "%2F"} {
				if c.prefix != "" && send(c.app, "POST "+c.prefix+separator+"v1/enqueue").Code == http.StatusOK {
					t.Errorf("%q after the prefix led to the API", separator)
				}
			}
		})
	}
}

// An application may exempt some endpoints from its login. No path that begins
// with one of them reaches another.
func TestExemptPathsDoNotLeadToTheAPI(t *testing.T) {
	h, _ := newHandler(t, web.ReadWrite)
	for _, app := range []http.Handler{h, muxWith(h, "/jobs/"), muxWith(h, "/jobs/", "/jobs/assets/", "/jobs/healthz/", "/jobs/metrics/{rest...}")} {
		for _, exempt := range []string{"/assets", "/assets/..", "/assets/%2e%2e", "/healthz", "/healthz2", "/metrics", "/openapi.json", "/v1/status"} {
			if w := send(app, "POST /jobs"+exempt+"/v1/enqueue"); w.Code == http.StatusOK {
				t.Errorf("%s led to the API", exempt)
			}
		}
	}
}
