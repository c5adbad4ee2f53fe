// Package leak checks that a package's tests leak no goroutines or file
// descriptors. It checks once, after all tests, because parallel tests would
// see each other's resources.
package leak

import (
	"errors"
	"fmt"
	"os"
	"time"

	"go.uber.org/goleak"
)

// timeout is how long goroutines may take to exit. goleak's own retries are too
// short for a loaded machine. Only a failing run waits this long.
var timeout = 30 * time.Second

// Main runs the tests and returns the exit code, which is 1 if they passed but
// leaked.
func Main(m interface{ Run() int }) int {
	before := open()
	code := m.Run()
	if code != 0 {
		return code // failed tests may skip their cleanup
	}
	for deadline := time.Now().Add(timeout); ; time.Sleep(time.Millisecond) {
		err := goleak.Find()
		for _, fd := range since(before, open()) {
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
