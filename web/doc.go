//go:build unix

// Package web provides an [http.Handler] for the dashboard, the JSON API and the
// Prometheus metrics of any store. It links no engine.
//
//	dashboard, err := web.New(store, web.Options{Authorize: web.Allow(web.ReadWrite)})
//	if err != nil {
//		return err
//	}
//	defer dashboard.Close()
//	mux.Handle("/admin/jobs/", requireAdmin(dashboard))
//
// # Paths
//
// The handler works under any prefix. Route the prefix and everything below it to
// the handler. With [http.ServeMux], end the pattern with a slash: the pattern is
// then the prefix, and may have wildcards. With another router, set
// [Options.Prefix] or use [http.StripPrefix]. Do the same if a pattern names a
// part of the handler, such as /admin/jobs/healthz or /admin/jobs/v1/.
//
// Each endpoint has exactly one path below the prefix. Any other path, including
// one with an encoded slash, gets status 404:
//
//	/              the dashboard, whose files are under /assets/
//	/v1/           the API; see docs/reference/http.md
//	/openapi.json  the description of the API
//	/metrics       Prometheus metrics; see also package prom
//	/healthz       200, or 503 while the store cannot serve calls
//
// # Security
//
// The handler has no login of its own. [Options.Authorize] decides what each
// request may do, and has no default. Requests that a browser makes for a page of
// another origin are refused, so your login may use cookies. A refused request is
// answered without reading its body, and its connection is closed. Set your
// server's ReadTimeout too, because net/http answers some requests by itself.
//
// # Claims
//
// The handler cannot detect that an HTTP worker has died. Its claims therefore
// have no holder, require a deadline and outlive the process. Each claim request
// reaps its queue's expired leases, and repeats that every few seconds while it
// waits. API requests replace the server's WriteTimeout with two minutes, so that
// a waiting claim can be answered.
package web
