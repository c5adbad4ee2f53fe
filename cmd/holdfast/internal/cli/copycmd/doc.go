//go:build unix

// Package copycmd implements the commands that move messages into or out of a
// store: copy, backup, restore and salvage on top of package transfer, and
// import-v1 on top of package migrate. It imports no other command package.
package copycmd
