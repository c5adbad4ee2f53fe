//go:build unix

package load

import (
	"os"
	"testing"

	"example.com/holdfast/internal/crashtest/leak"
)

func TestMain(m *testing.M) {
	Child() // does not return in a child process
	os.Exit(leak.Main(m))
}
