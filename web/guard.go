//go:build unix

package web

import (
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// policy is the Content-Security-Policy. It allows only this server's files and
// API, and forbids inline code and markup built from strings.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// guarded rejects cross-origin requests and non-local Host headers, and sets
// the security headers. Unauthenticated connections are not kept alive.
func guarded(next http.Handler) http.Handler {
	origin := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		h.Set("Connection", "close")
		// A load balancer's probe may send any Host header, or none.
		if !localHost(r.Host) && r.URL.Path != probePath {
			writeError(w, "host", "the Host header must be localhost or a loopback address")
			return
		}
		if err := origin.Check(asMutation(r)); err != nil {
			writeError(w, "cross_origin", "cross-origin requests are not allowed")
			return
		}
		next.ServeHTTP(&jsonErrorWriter{ResponseWriter: w}, r)
	})
}

// asMutation makes a GET subject to net/http's cross-origin check, which would
// otherwise let another site trigger reads of open metrics. Links to the
// dashboard still work.
func asMutation(r *http.Request) *http.Request {
	if r.Method != http.MethodGet && r.Method != http.MethodHead || r.Header.Get("Sec-Fetch-Mode") == "navigate" {
		return r
	}
	change := *r
	change.Method = http.MethodPost
	return &change
}

// localHost reports whether host, with or without a port, is a loopback address or
// localhost. A page that rebinds its own name to this machine still sends that name.
func localHost(host string) bool {
	name := host
	if h, _, err := net.SplitHostPort(host); err == nil {
		name = h
	}
	if strings.EqualFold(name, "localhost") {
		return true
	}
	addr, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(name, "["), "]"))
	return err == nil && addr.Unmap().IsLoopback() && addr.Zone() == ""
}

// hasToken reports whether r has the token. It compares hashes, so that timing
// reveals neither the token's length nor a prefix.
func (s *Server) hasToken(r *http.Request) bool {
	given, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	sum := sha256.Sum256([]byte(given))
	return subtle.ConstantTimeCompare(sum[:], s.token[:]) == 1 && ok
}

// requireToken rejects requests without the token.
func (s *Server) requireToken(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.hasToken(r) {
			w.Header().Set("WWW-Authenticate", `Bearer realm="holdfast"`)
			writeError(w, "unauthorized", `the token is missing or wrong: send "Authorization: Bearer TOKEN" with the contents of the token file`)
			return
		}
		w.Header().Del("Connection")
		next.ServeHTTP(w, r)
	})
}

// jsonErrorWriter converts the router's 404 and 405 responses to JSON errors.
type jsonErrorWriter struct {
	http.ResponseWriter
	replaced bool
}

func (p *jsonErrorWriter) WriteHeader(status int) {
	if strings.HasPrefix(p.Header().Get("Content-Type"), "text/plain") {
		switch status {
		case http.StatusNotFound:
			p.replaced = true
			writeError(p.ResponseWriter, "no_route", "no such endpoint; see /openapi.json")
			return
		case http.StatusMethodNotAllowed:
			p.replaced = true
			writeError(p.ResponseWriter, "method", "method not allowed; see the Allow header")
			return
		}
	}
	p.ResponseWriter.WriteHeader(status)
}

func (p *jsonErrorWriter) Write(b []byte) (int, error) {
	if p.replaced {
		return len(b), nil
	}
	return p.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (p *jsonErrorWriter) Unwrap() http.ResponseWriter { return p.ResponseWriter }
