package testrun

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func mustOpen(t *testing.T, name string) *os.File {
	t.Helper()
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// leaves selects what TestLeave leaks in a child process.
const leaves = "HOLDFAST_TEST_LEAVES"

var left *os.File // keeps the finalizer from closing the file

func TestLeave(t *testing.T) {
	switch os.Getenv(leaves) {
	case "":
		t.Skip("leaves something behind for TestLeakCheckDetectsFaults")
	case "goroutine":
		leakTimeout = 0
		go func() { select {} }()
	case "descriptor":
		leakTimeout = 0
		left = mustOpen(t, os.DevNull)
	case "failure":
		t.Error("of its own")
	}
}

// A leak fails an otherwise passing run and is named in the output.
func TestLeakCheckDetectsFaults(t *testing.T) {
	for what, want := range map[string]string{
		"nothing":    "PASS",
		"goroutine":  "TestLeave",
		"descriptor": "of " + os.DevNull,
		"failure":    "of its own",
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			cmd := exec.Command(os.Args[0], "-test.run=^TestLeave$")
			cmd.Env = append(os.Environ(), leaves+"="+what)
			out, err := cmd.CombinedOutput()
			if failed := err != nil; failed != (what != "nothing") || !strings.Contains(string(out), want) {
				t.Errorf("%v\n%s\nwant %q in it", err, out, want)
			}
		})
	}
}
