//go:build unix && holdfast_lite

package copycmd

import (
	"context"
	"errors"
	"fmt"
)

func extractTables(context.Context, string, string) error {
	return fmt.Errorf("this build has no SQLite engine: %w", errors.ErrUnsupported)
}
