//go:build unix

// Package queues implements the commands that change a whole queue: pause,
// resume, clear, delete-queue and cursor. It imports no other command package.
package queues
