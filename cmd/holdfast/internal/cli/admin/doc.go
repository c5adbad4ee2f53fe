//go:build unix

// Package admin implements the commands that maintain a whole store (init, set,
// verify, collect and recover) or a whole queue (pause, resume, clear,
// delete-queue and cursor). It imports status to report unreferenced objects.
package admin
