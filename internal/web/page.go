//go:build unix

package web

import (
	"embed"
	"io/fs"
	"net/http"
	"path"
)

//go:embed assets
var assets embed.FS

// contentTypes is fixed, so that the system's MIME table cannot change what a
// browser executes.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8",
}

// page serves the dashboard's static files.
func page(mux *http.ServeMux) {
	entries, err := fs.ReadDir(assets, "assets")
	if err != nil {
		panic(err) // they are part of the binary
	}
	for _, e := range entries {
		text, err := fs.ReadFile(assets, "assets/"+e.Name())
		if err != nil {
			panic(err)
		}
		at := "/" + e.Name()
		if e.Name() == "index.html" {
			at = "/{$}"
		}
		mux.HandleFunc("GET "+at, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", contentTypes[path.Ext(e.Name())])
			_, _ = w.Write(text) // fails only if the client is gone
		})
	}
}
