//go:build unix

// Holdfast operates a durable JSON queue on the local filesystem.
// Run "holdfast help commands" for the list of commands.
package main

import (
	"os"

	"example.com/holdfast/cmd/holdfast/internal/cli"
	"example.com/holdfast/internal/android"
)

func main() { os.Exit(cli.Main(android.Self.Args[1:], os.Stdin, os.Stdout, os.Stderr)) }
