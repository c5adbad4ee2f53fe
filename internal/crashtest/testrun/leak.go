package testrun

import (
	"errors"
	"fmt"
	"os"
	"time"

	"go.uber.org/goleak"
)

// leakTimeout is how long goroutines may take to exit. goleak's own retries are
// too short for a loaded machine. Only a failing run waits this long.
var leakTimeout = 30 * time.Second

// CheckLeaks runs the tests and returns the exit code, which is 1 if they
// passed but leaked goroutines or file descriptors. It checks once, after all
// tests, because parallel tests would see each other's resources.
func CheckLeaks(m interface{ Run() int }) int {
	before := openDescriptors()
	code := m.Run()
	if code != 0 {
		return code // failed tests may skip their cleanup
	}
	for deadline := time.Now().Add(leakTimeout); ; time.Sleep(time.Millisecond) {
		err := goleak.Find()
		for _, fd := range descriptorsSince(before, openDescriptors()) {
			err = errors.Join(err, errors.New(fd))
		}
		if err == nil {
			return 0
		}
		if time.Now().After(deadline) {
			fmt.Fprintf(os.Stderr, "--- FAIL: tests leaked; run them one at a time to find the source\n%v\n", err)
			return 1
		}
	}
}
