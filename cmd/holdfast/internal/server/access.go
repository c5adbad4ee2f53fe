//go:build unix

package server

import (
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"example.com/holdfast/web"
)

// authorize implements web.Options.Authorize.
//
// No credential is a cookie or anything else that a browser adds by itself. A page
// that rebinds its name to this machine therefore gains nothing, and a proxy may
// send any Host header. Only open metrics need a check of it. That check stops
// such a page, but not a proxy, whose requests can look exactly like local ones.
func (s *Server) authorize(r *http.Request) web.Access {
	access := max(s.tokenAccess(r), s.sessions.access(r.Header.Get(sessionHeader)))
	if s.config.MetricsOpen && r.URL.Path == "/metrics" && localHost(r.Host) {
		return max(access, web.ReadOnly)
	}
	return access
}

// tokenAccess returns the access that the bearer token of r grants.
func (s *Server) tokenAccess(r *http.Request) web.Access {
	given, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	switch {
	case !ok || given == "":
		return web.Anonymous
	case sameSecret(given, s.config.Token):
		return web.ReadWrite
	case sameSecret(given, s.config.ReadToken):
		return web.ReadOnly
	}
	return web.Anonymous
}

// A digest stands in for a secret, so that the timing of a comparison reveals
// neither its length nor a prefix.
type digest [sha256.Size]byte

func digestOf(secret string) digest { return sha256.Sum256([]byte(secret)) }

func sameSecret(a, b string) bool {
	x, y := digestOf(a), digestOf(b)
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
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
