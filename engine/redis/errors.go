package redis

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// refusals returns the constructors of the errors that the script reports.
var refusals = sync.OnceValue(func() map[string]any {
	because := func(reason string, err error) func() error {
		return func() error { return fmt.Errorf("%s: %w", reason, err) }
	}
	all := core.Refusals()
	maps.Copy(all, map[string]any{
		"noStore":       func() error { return queue.ErrNoStore },
		"exists":        func() error { return queue.ErrExists },
		"copying":       func() error { return core.ErrCopying },
		"marker":        func() error { return core.ErrMarker },
		"foreign":       because("the keys hold other data, or a store that has lost its records; choose another store name", queue.ErrVersion),
		"vanished":      because("the store's keys were deleted or overwritten", queue.ErrReplaced),
		"tooMuchWork":   because("the call needs more work or memory than one script may use; split it", queue.ErrTooLarge),
		"unknownFormat": unknownFormat,
		"inconsistent": func(problem, key string) error {
			return fmt.Errorf("%s %q: %w", problem, key, queue.ErrCorrupt)
		},
		"wrongSize": func(what, key string) error {
			return fmt.Errorf("the %s of %q is missing or has the wrong size: %w", what, key, queue.ErrDamaged)
		},
	})
	return all
})

// firstFormat is the number in the format of release 0.1.0.
const firstFormat = 4

// unknownFormat explains why the script, which reads up to want, refuses the format got.
func unknownFormat(got, want string) error {
	number := func(format string) (int64, error) {
		return strconv.ParseInt(strings.TrimPrefix(format, "holdfast "), 10, 64)
	}
	found, err := number(got)
	if err != nil {
		return fmt.Errorf("the keys hold other data, with the format %q; choose another store name: %w", got, queue.ErrVersion)
	}
	newest, _ := number(want) // a constant
	return fmt.Errorf("%s: %w", rules.FormatReason("store format", found, firstFormat, newest), queue.ErrVersion)
}
