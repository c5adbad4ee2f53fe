//go:build unix

package web

import (
	"cmp"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"example.com/holdfast/web/internal/api"
)

// endpointOf returns the path of r below the prefix, or "" if the path is the
// prefix without its final slash. It returns false if the path is outside the
// prefix or is not in its plain form.
//
// An application may guard endpoints by their paths, so each must have only one.
func (h *Handler) endpointOf(r *http.Request) (endpoint string, ok bool) {
	requested := requestedURL(r)
	if h.prefix == "" {
		endpoint, ok = belowPattern(r, requested.Path)
	} else {
		endpoint, ok = cutSegments(requested.Path, strings.TrimSuffix(h.prefix, "/"))
	}
	escaped := cmp.Or(requested.RawPath, requested.EscapedPath())
	switch {
	case !ok, strings.Contains(escaped, "//"), strings.Contains(strings.ToUpper(escaped), "%2F"):
		return "", false
	case !strings.HasSuffix(escaped, endpoint): // it has escapes, or StripPrefix split a segment
		return "", false
	case endpoint == "/assets", endpoint != "" && path.Clean(endpoint) != endpoint:
		return "", false // the API's router would redirect these, and lose the prefix
	}
	return endpoint, true
}

// requestedURL returns the URL of r as it was before any StripPrefix.
func requestedURL(r *http.Request) *url.URL {
	u, err := url.ParseRequestURI(r.RequestURI)
	if err != nil || u.Path == "" { // as when r did not come from a server
		return &url.URL{Path: withLeadingSlash(r.URL.Path), RawPath: r.URL.RawPath}
	}
	return u
}

// belowPattern returns the path of r without the prefix of its ServeMux pattern.
// It returns false if the prefix occurs twice.
func belowPattern(r *http.Request, requestedPath string) (endpoint string, ok bool) {
	if r.URL.Path == "" && !strings.HasSuffix(requestedPath, "/") {
		return "", true
	}
	current := withLeadingSlash(r.URL.Path)
	prefix := patternPrefix(r)
	rest, found := cutSegments(current, prefix)
	if prefix == "" || !found {
		return current, true
	}
	// r.Pattern outlives StripPrefix. Removing the prefix again would make
	// /jobs/jobs/v1/purge a second path to /jobs/v1/purge.
	stripped := strings.TrimSuffix(requestedPath, current)
	return rest, !strings.Contains(stripped+"/", prefix+"/")
}

// patternPrefix returns the segments that the ServeMux pattern of r matched,
// without a final slash.
//
// A pattern for a part of the handler, such as /jobs/assets/, has no prefix. It
// may exempt that part from the login, and must not lead to the whole API.
func patternPrefix(r *http.Request) string {
	_, pattern, _ := strings.Cut(r.Pattern, "/") // drop the method and the host
	segments := strings.Split(pattern, "/")
	last := segments[len(segments)-1]
	if last == "" || last == "{$}" || strings.HasSuffix(last, "...}") {
		segments = segments[:len(segments)-1]
		if len(segments) > 0 && isOwnName(segments[len(segments)-1]) {
			return ""
		}
	} else if slices.ContainsFunc(segments, isOwnName) {
		return ""
	}
	prefix := ""
	for _, segment := range segments {
		if strings.HasPrefix(segment, "{") {
			segment = r.PathValue(strings.Trim(segment, "{}"))
		} else if unescaped, err := url.PathUnescape(segment); err == nil {
			segment = unescaped
		}
		prefix += "/" + segment
	}
	return prefix
}

// isOwnName reports whether the handler's own paths can begin with segment.
func isOwnName(segment string) bool {
	return slices.Contains([]string{"assets", "v1", "metrics", "healthz", "openapi.json"}, segment)
}

// cutSegments is like strings.CutPrefix, but never splits a segment of p.
func cutSegments(p, prefix string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(p, prefix)
	return rest, ok && (rest == "" || rest[0] == '/')
}

func withLeadingSlash(p string) string { return "/" + strings.TrimPrefix(p, "/") }

// validPrefix reports whether p is a valid Options.Prefix.
func validPrefix(p string) bool {
	if p == "" || p == "/" {
		return true
	}
	clean := path.Clean(p)
	return p[0] == '/' && clean != "/" && clean == strings.TrimSuffix(p, "/") && !strings.ContainsAny(p, "{}*?#%")
}

// redirectToDashboard adds the final slash on which the dashboard's relative
// links depend. The location is relative too, because a proxy may add a prefix.
func redirectToDashboard(w http.ResponseWriter, r *http.Request) {
	if !onlyReads(r) {
		api.WriteNoRoute(w)
		return
	}
	location := "./" + path.Base(requestedURL(r).EscapedPath()) + "/"
	if r.URL.RawQuery != "" {
		location += "?" + r.URL.RawQuery
	}
	w.Header().Set("Location", location)
	w.WriteHeader(http.StatusTemporaryRedirect)
}
