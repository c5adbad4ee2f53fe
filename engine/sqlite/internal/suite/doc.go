// Package suite has the tests of the SQLite engine that need porcupine or seccomp.
// Beside the engine they would add those modules to the go.sum of every user.
package suite
