//go:build unix

package web_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/web"
	"example.com/holdfast/web/internal/api"
)

// Every endpoint is tried with every access.
func TestAccess(t *testing.T) {
	needs := map[string]web.Access{
		"GET /": web.Anonymous, "GET /assets/app.js": web.Anonymous, "GET /openapi.json": web.Anonymous,
		"GET /healthz": web.Anonymous, "GET /metrics": web.ReadOnly, "HEAD /metrics": web.ReadOnly,
	}
	var document struct{ Paths map[string]map[string]any }
	check(t, json.Unmarshal(api.Description(), &document))
	for path, methods := range document.Paths {
		if methods["get"] != nil {
			needs["GET "+path] = web.ReadOnly
		} else {
			needs["POST "+path] = web.ReadWrite
		}
	}
	for _, c := range []struct {
		access  web.Access
		level   web.Access // at which it acts
		refusal int
	}{
		{web.Denied, web.Denied, 403}, {web.Anonymous, web.Anonymous, 401}, {web.ReadOnly, web.ReadOnly, 403},
		{web.ReadWrite, web.ReadWrite, 0}, {-1, web.Denied, 403}, {web.ReadWrite + 1, web.Denied, 403},
	} {
		h, store := newHandler(t, c.access)
		for request, need := range needs {
			w := send(h, request)
			refused := w.Code == 401 || w.Code == 403
			if refused != (c.level < need) || refused && w.Code != c.refusal {
				t.Errorf("access %d, %s: got %d %s", c.access, request, w.Code, w.Body)
			}
			if closed := w.Header().Get("Connection") == "close"; closed != (refused || c.level == web.Anonymous) {
				t.Errorf("access %d, %s: connection closed = %t", c.access, request, closed)
			}
		}
		st, err := store.Status(t.Context(), queue.StatusOptions{})
		check(t, err)
		if changed := len(st.Queues) > 0; changed != (c.level == web.ReadWrite) {
			t.Errorf("access %d: store changed = %t", c.access, changed)
		}
	}
}

func TestAnonymousProbeGetsOnlyTheStatus(t *testing.T) {
	h, _ := newHandler(t, web.Anonymous)
	if got := send(h, "GET /healthz").Body.String(); got != "{\"ok\":true}\n" {
		t.Errorf("got %s", got)
	}
}

// The server has no timeouts, so only the handler can end these connections.
func TestUnwantedBodyIsNotAwaited(t *testing.T) {
	for _, c := range []struct {
		access          web.Access
		request, header string
		status          string
	}{
		{web.Denied, "POST /v1/enqueue", "Content-Length: 1000", "403"},
		{web.Anonymous, "POST /v1/enqueue", "Content-Length: 1000", "401"},
		{web.Anonymous, "POST /v1/enqueue", "Transfer-Encoding: chunked", "401"},
		{web.Anonymous, "POST /v1/enqueue", "Content-Length: 1000\r\nExpect: 100-continue", "401"},
		{web.Anonymous, "POST /none", "Content-Length: 1000", "401"},
		{web.Anonymous, "GET /healthz", "Content-Length: 1000", "200"},
		{web.ReadOnly, "POST /v1/enqueue", "Content-Length: 1000", "403"},
		{web.ReadOnly, "GET /v1/status", "Content-Length: 1000", "200"},
		{web.ReadWrite, "POST /v1/enqueue", "Content-Length: 1000\r\nOrigin: https://evil.example", "403"},
	} {
		t.Run(fmt.Sprint(c.access, " ", c.request), func(t *testing.T) {
			t.Parallel()
			h, _ := newHandler(t, c.access)
			server := httptest.NewServer(h)
			defer server.Close()
			conn, err := net.Dial("tcp", server.Listener.Addr().String())
			check(t, err)
			defer conn.Close()
			check(t, conn.SetDeadline(time.Now().Add(2*time.Minute)))
			fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: localhost\r\n%s\r\n\r\n", c.request, c.header)
			response, err := io.ReadAll(conn)
			if err != nil || !strings.HasPrefix(string(response), "HTTP/1.1 "+c.status) {
				t.Errorf("got %q, %v; want status %s and the end of the connection", response, err, c.status)
			}
		})
	}
}

func TestOtherOrigins(t *testing.T) {
	h, _ := newHandler(t, web.ReadWrite)
	const site, mode, dashboard = "Sec-Fetch-Site", "Sec-Fetch-Mode", "Holdfast-Dashboard"
	for name, c := range map[string]struct {
		request string
		headers []string
		want    int
	}{
		"not a browser":            {"POST /v1/enqueue", nil, 200},
		"same origin":              {"POST /v1/enqueue", []string{site, "same-origin"}, 200},
		"same origin without TLS":  {"POST /v1/enqueue", []string{"Origin", "http://example.com"}, 200},
		"proxy that replaces Host": {"POST /v1/enqueue", []string{"Origin", "http://jobs.example", dashboard, "1"}, 200},
		"script behind that proxy": {"GET /assets/app.js", []string{"Origin", "http://jobs.example"}, 200},
		"another site":             {"POST /v1/enqueue", []string{site, "cross-site", dashboard, "1"}, 403},
		"another port":             {"POST /v1/enqueue", []string{site, "same-site"}, 403},
		"form":                     {"POST /v1/enqueue", []string{site, "cross-site", mode, "navigate"}, 403},
		"another site without TLS": {"POST /v1/enqueue", []string{"Origin", "http://evil.example"}, 403},
		"sandboxed frame":          {"POST /v1/enqueue", []string{"Origin", "null"}, 403},
		"preflight":                {"OPTIONS /v1/enqueue", []string{"Origin", "http://evil.example"}, 403},
		"link":                     {"GET /", []string{site, "cross-site", mode, "navigate"}, 200},
		"read":                     {"GET /v1/status", []string{site, "cross-site", mode, "cors"}, 403},
		"embedded file":            {"GET /metrics", []string{site, "same-site", mode, "no-cors"}, 403},
	} {
		if w := send(h, c.request, c.headers...); w.Code != c.want || strings.Contains(w.Body.String(), "cross-origin") != (c.want == 403) {
			t.Errorf("%s: got %d %s, want %d", name, w.Code, w.Body, c.want)
		}
	}
}

func TestResponseHeaders(t *testing.T) {
	h, _ := newHandler(t, web.ReadOnly)
	for _, request := range []string{"GET /", "GET /assets/app.js", "GET /v1/status", "GET /v1/nothing", "POST /v1/pause"} {
		header := send(h, request).Header()
		for name, want := range map[string]string{
			"Content-Security-Policy": "default-src 'none'", "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer", "Cache-Control": "no-store",
		} {
			if got := header.Get(name); !strings.HasPrefix(got, want) {
				t.Errorf("%s: %s is %q, want %q", request, name, got, want)
			}
		}
		for _, never := range []string{"unsafe-inline", "unsafe-eval", "http:", "https:", "*", "data:"} {
			if strings.Contains(header.Get("Content-Security-Policy"), never) {
				t.Errorf("the policy allows %s", never)
			}
		}
	}
}
