//go:build unix

package web

import (
	"net/http"
	"path"
	"strings"

	"example.com/holdfast/web/internal/api"
)

// endpointOf returns the path of r without the prefix under which the handler is
// mounted. It returns "" if the path may be that prefix without its final slash.
//
// Routers and proxies may or may not have removed the prefix, so it is found in
// the path itself: it ends where the first endpoint begins. Taking the last one
// would let /healthz/v1/purge pass a rule that exempts /healthz from the login.
func endpointOf(r *http.Request) string {
	full := "/" + strings.TrimPrefix(r.URL.Path, "/")
	rest, ok := strings.CutPrefix(full, patternPrefix(r.Pattern))
	atPrefix := rest == "" && r.URL.Path != ""
	if ok && (atPrefix || beginsWithEndpoint("/"+rest)) {
		return cleanEndpoint("/" + rest)
	}
	for i := range full {
		if beginsWithEndpoint(full[i:]) {
			return cleanEndpoint(full[i:])
		}
	}
	switch {
	case strings.HasSuffix(requestedPath(r), "/"):
		return "/"
	case r.URL.Path != "" && path.Base(path.Dir(full)) == "v1" && !strings.Contains(r.Header.Get("Accept"), "text/html"):
		return "/v1/" + path.Base(full) // a mistaken API call, rather than a prefix such as /v1/jobs
	}
	return ""
}

// patternPrefix returns the prefix that a ServeMux pattern shows, which may
// resemble an endpoint, or "/". A pattern that ends in /assets/ shows none: it
// may be meant to exempt only the dashboard's files from the login.
func patternPrefix(pattern string) string {
	if !strings.HasSuffix(pattern, "/") || strings.HasSuffix(pattern, "/assets/") {
		return "/"
	}
	return pattern[strings.Index(pattern, "/"):]
}

func beginsWithEndpoint(p string) bool {
	for _, fixed := range []string{"/assets/", "/metrics", "/healthz", "/openapi.json"} {
		if strings.HasPrefix(p, fixed) {
			return true
		}
	}
	rest, ok := strings.CutPrefix(p, "/v1/")
	name, _, _ := strings.Cut(rest, "/")
	return ok && api.IsRoute("/v1/"+name)
}

// cleanEndpoint replaces a path that ServeMux would redirect, losing the prefix,
// with one that does not exist.
func cleanEndpoint(p string) string {
	if path.Clean(p) != p {
		return "/v1/unknown"
	}
	return p
}

// requestedPath returns the escaped path as it was before any StripPrefix.
func requestedPath(r *http.Request) string {
	if r.RequestURI == "" { // r did not come from a server
		return r.URL.EscapedPath()
	}
	p, _, _ := strings.Cut(r.RequestURI, "?")
	return p
}

// redirectToDashboard adds the final slash on which the dashboard's relative
// links depend. The location is relative too, because a proxy may add a prefix.
func redirectToDashboard(w http.ResponseWriter, r *http.Request) {
	if !onlyReads(r) {
		api.WriteError(w, "no_route", "no such endpoint; see openapi.json")
		return
	}
	location := "./" + path.Base(requestedPath(r)) + "/"
	if r.URL.RawQuery != "" {
		location += "?" + r.URL.RawQuery
	}
	w.Header().Set("Location", location)
	w.WriteHeader(http.StatusTemporaryRedirect)
}
