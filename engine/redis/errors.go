package redis

import (
	"fmt"
	"maps"
	"sync"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// refusals returns the constructors of the errors that the script reports.
var refusals = sync.OnceValue(func() map[string]any {
	because := func(reason string, err error) func() error {
		return func() error { return fmt.Errorf("%s: %w", reason, err) }
	}
	all := core.Refusals()
	maps.Copy(all, map[string]any{
		"noStore":     func() error { return queue.ErrNoStore },
		"exists":      func() error { return queue.ErrExists },
		"copying":     func() error { return core.ErrCopying },
		"marker":      func() error { return core.ErrMarker },
		"foreign":     because("the keys hold other data, or a store that has lost its records; choose another store name", queue.ErrVersion),
		"vanished":    because("the store's keys were deleted or overwritten", queue.ErrReplaced),
		"tooMuchWork": because("the call needs more work or memory than one script may use; split it", queue.ErrTooLarge),
		"unknownFormat": func(got, want string) error {
			return fmt.Errorf("the format is %q, want %q: %w", got, want, queue.ErrVersion)
		},
		"inconsistent": func(problem, key string) error {
			return fmt.Errorf("%s %q: %w", problem, key, queue.ErrCorrupt)
		},
	})
	return all
})
