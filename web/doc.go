//go:build unix

// Package web serves a store over HTTP: a JSON API, a dashboard, /metrics and
// /healthz. It implements "holdfast serve"; see docs/reference/http.md.
//
// # Security
//
// The server listens only on a loopback address or a Unix socket. Every request
// that reads or changes the store needs the token, unless Config.MetricsOpen
// exempts /metrics. Static files, the OpenAPI document and the bare status of
// /healthz do not. To prevent DNS rebinding, the Host header must be localhost
// or a loopback address, except for that status.
// Cross-origin reads are not allowed. Requests have size and time limits.
//
// # Claims
//
// The server cannot detect that a client has died. Its claims therefore have no
// holder, require a deadline and outlive the server. Each claim request reaps
// its queue's expired leases, and repeats that every few seconds while it
// waits.
package web
