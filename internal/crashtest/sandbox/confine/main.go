//go:build linux

// Confine installs a seccomp filter and executes a command under it. Build both
// without cgo, since libc makes system calls of its own.
//
//	confine as-app|as-later-app|as-app-without-links|without-links COMMAND [ARG...]
//	confine make CALL
//
// The second form makes one system call with zero arguments, to test a filter.
package main

import (
	"fmt"
	"os"
	"syscall"

	"example.com/holdfast/internal/crashtest/sandbox"
	"example.com/holdfast/internal/crashtest/testrun"
)

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: confine as-app|as-later-app|as-app-without-links|without-links COMMAND [ARG...]\n       confine make CALL")
		os.Exit(2)
	}
	fmt.Fprintln(os.Stderr, "confine:", run(os.Args[1], os.Args[2:]))
	os.Exit(1)
}

// run does not return if the exec succeeds.
func run(how string, argv []string) error {
	if how == "make" {
		return sandbox.Make(argv[0])
	}
	if err := sandbox.Confine(sandbox.Confinement(how)); err != nil {
		return err
	}
	err := syscall.Exec(argv[0], argv, append(os.Environ(), testrun.ConfinedEnv+"="+how))
	return fmt.Errorf("%s: %w", argv[0], err)
}
