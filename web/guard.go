//go:build unix

package web

import (
	"net/http"
	"strings"
	"time"
)

// policy is the Content-Security-Policy. It allows only this server's files and
// API, and forbids inline code and markup built from strings.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// dashboardHeader is on every API request of the dashboard.
const dashboardHeader = "Holdfast-Dashboard"

// lingerTime lets a prompt client finish sending a body that nobody will read. If
// the connection were reset at once, that client could miss the response.
const lingerTime = 100 * time.Millisecond

func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", policy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}

// refusal returns the error code and the reason for refusing r, or empty strings.
func refusal(r *http.Request, endpoint string, access Access) (code, reason string) {
	static := endpoint != "/metrics" && endpoint != "/healthz" && !strings.HasPrefix(endpoint, "/v1/")
	switch {
	case access <= Denied || access > ReadWrite:
		return "forbidden", "you do not have access to the queues"
	case static && onlyReads(r):
		return "", ""
	case crossOrigin(r):
		return "forbidden", "cross-origin requests are not allowed"
	case endpoint == "/healthz" && onlyReads(r):
		return "", ""
	case access == Anonymous:
		return "unauthorized", `the credentials are missing, wrong or expired; for holdfast serve, send "Authorization: Bearer TOKEN"`
	case access == ReadOnly && !onlyReads(r):
		return "forbidden", "your access is read-only"
	}
	return "", ""
}

func onlyReads(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

var originCheck = http.NewCrossOriginProtection()

// crossOrigin reports whether a page of another origin made r. Following a link
// does not count.
func crossOrigin(r *http.Request) bool {
	if onlyReads(r) && r.Header.Get("Sec-Fetch-Mode") == "navigate" {
		return false
	}
	// Without TLS, browsers omit Sec-Fetch-Site, and net/http compares Origin with
	// Host. That fails behind a proxy that replaces Host, as nginx does by default.
	// A custom header is proof too: another origin would need a preflight request.
	if r.Header.Get("Sec-Fetch-Site") == "" && r.Header.Get(dashboardHeader) != "" {
		return false
	}
	// net/http would allow every GET, including an expensive search.
	change := *r
	change.Method = http.MethodPost
	return originCheck.Check(&change) != nil
}

// closeAfterResponse keeps a client from holding its connection. Otherwise
// net/http waits for the rest of an unread body, and then for another request.
func closeAfterResponse(w http.ResponseWriter, r *http.Request) {
	if r.ProtoMajor > 1 {
		return // the stream is reset, and other users may share the connection
	}
	w.Header().Set("Connection", "close")
	if r.ContentLength != 0 {
		// This fails only behind middleware that hides the connection.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(lingerTime))
	}
}
