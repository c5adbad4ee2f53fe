// Package testrun runs a package's tests. It reports the settings of the
// current run, checks for leaked goroutines and file descriptors, and runs the
// test binary as a child process that calls a named function, its role. Only
// tests import it, and it imports no other package of this module.
package testrun
