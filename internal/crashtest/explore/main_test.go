//go:build unix

package explore

import (
	"os"
	"testing"

	"example.com/holdfast/internal/crashtest/leak"
)

func TestMain(m *testing.M) { os.Exit(leak.Main(m)) }

// must unwraps a result or fails the test: must(dir.Create("a"))(t).
func must[T any](v T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}
