//go:build unix

package linear

import (
	"testing"

	"example.com/holdfast/v2/internal/storetest"
)

// roles has the entry points of child processes. Files add to it in init.
var roles = storetest.Roles

func TestMain(m *testing.M) { storetest.Main(m) }

const simDir = storetest.SimDir

var (
	mustDo = storetest.Must
	second = storetest.Second
)
