//go:build unix

package damage

import (
	"testing"

	"example.com/holdfast/v2/internal/storetest"
)

func TestMain(m *testing.M) { storetest.Main(m) }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
