package clitest

import (
	"slices"

	"example.com/holdfast/internal/crashtest/sandbox"
)

// Confined is a value of AsCommand: run under Android's seccomp filter.
const Confined = "confined"

func init() {
	confine = func(how string) error {
		if how != Confined {
			return nil
		}
		return sandbox.Kill(sandbox.Known(slices.Concat(sandbox.Links, sandbox.Android)))
	}
}
