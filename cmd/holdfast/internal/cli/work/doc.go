//go:build unix

// Package work implements the work command, which runs a program for each
// message, on top of packages worker and supervise. It also has both ends of the
// socket over which a job runs steps and adds follow-ups. It imports no other
// command package.
package work
