// Package api tests that the listings in api/ match the module's exported API.
// Run "make api" to update them. It also tests which modules a user has to fetch.
package api
