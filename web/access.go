//go:build unix

package web

import "net/http"

// Access is what a request may do. Each level includes the earlier ones.
type Access int

const (
	// Denied answers every request with status 403.
	Denied Access = iota

	// Anonymous allows only what holds no data: the dashboard's files, the OpenAPI
	// document and the bare status of /healthz. Other requests get status 401.
	Anonymous

	// ReadOnly allows reading everything, including payloads and metrics. Changes
	// get status 403, and the dashboard does not offer them.
	ReadOnly

	// ReadWrite allows everything, including deleting queues.
	ReadWrite
)

// Allow returns an [Options.Authorize] that gives every request the same access.
// Use it if your middleware has already checked the user.
func Allow(a Access) func(*http.Request) Access {
	return func(*http.Request) Access { return a }
}
