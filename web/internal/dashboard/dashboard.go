// Package dashboard serves the web interface.
//
// The interface is a Preact application that uses only the public HTTP API. Its
// ES modules are embedded and served as written, with no build step:
//
//	assets/app.js        entry point and routes
//	assets/views/        one module per page
//	assets/actions/      buttons and dialogs that change the store
//	assets/components/   tables, charts and other shared parts
//	assets/lib/          requests, polling, routing and formatting
//	assets/third_party/  libraries and their licences; see update.sh
package dashboard

import (
	"embed"
	"net/http"
	"path"
)

//go:embed assets
var assets embed.FS

// contentTypes is fixed, so that the system's MIME table cannot change what a
// browser executes.
var contentTypes = map[string]string{
	".css":  "text/css",
	".html": "text/html",
	".js":   "text/javascript",
	".svg":  "image/svg+xml",
	".txt":  "text/plain",
}

// Register passes the patterns and handlers of the dashboard to handle: the page
// at / and its files under /assets/. They contain no data from the store.
func Register(handle func(pattern string, h http.Handler)) {
	handle("GET /{$}", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serve(w, r, "assets/index.html") }))
	handle("GET /assets/", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { serve(w, r, r.URL.Path[1:]) }))
}

func serve(w http.ResponseWriter, r *http.Request, name string) {
	content, err := assets.ReadFile(name)
	if err != nil { // name is not an embedded file
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", contentTypes[path.Ext(name)]+"; charset=utf-8")
	_, _ = w.Write(content) // fails only if the client is gone
}
