//go:build unix && !linux && !darwin

package fsguard

import (
	"errors"
	"fmt"
)

// renameNew is unsupported here. Emulating it with stat and rename would race.
func renameNew(int, string, int, string) error {
	return fmt.Errorf("%w: this system has no RENAME_NOREPLACE", errors.ErrUnsupported)
}
