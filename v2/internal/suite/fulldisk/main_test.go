//go:build unix

package fulldisk

import (
	"testing"

	"example.com/holdfast/v2/internal/storetest"
)

// roles has the entry points of child processes. Files add to it in init.
var roles = storetest.Roles

func TestMain(m *testing.M) { storetest.Main(m) }

const simDir = storetest.SimDir

var (
	mustClaim   = storetest.MustClaim
	mustDo      = storetest.Must
	mustEnqueue = storetest.MustEnqueue
	second      = storetest.Second
	small       = storetest.Small
)
