// Package api tests that the listings in api/ match the module's exported API.
// Run "make api" to update them.
package api
