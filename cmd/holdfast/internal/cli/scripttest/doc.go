// Package scripttest runs the command as a process against every engine. The
// scripts in testdata/all run on all of them, and the others on the engine that
// their directory names. See github.com/rogpeppe/go-internal/testscript for the
// syntax, and script_test.go for the added commands.
package scripttest
