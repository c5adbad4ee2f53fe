//go:build unix

// Package admin implements the commands that maintain a whole store: init, set,
// verify, collect and recover. It imports status to report unreferenced objects.
package admin
