package clitest

import (
	"slices"

	"example.com/holdfast/internal/crashtest/sandbox"
)

const Confined = "confined"

func init() {
	confine = func(how string) error {
		if how != Confined {
			return nil
		}
		return sandbox.Kill(sandbox.Known(slices.Concat(sandbox.Links, sandbox.Android)))
	}
}
