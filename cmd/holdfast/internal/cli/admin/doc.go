//go:build unix

// Package admin implements the commands that maintain a whole store: init, set,
// verify, collect, backup, restore and recover. It imports status to report
// unreferenced objects.
package admin
