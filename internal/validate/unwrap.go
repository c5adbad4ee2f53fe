package validate

import "example.com/holdfast/queue"

// maxWrappers ends the search at a store whose Unwrap returns itself, as that of
// an engine does. Comparing the stores instead would panic for some wrappers.
const maxWrappers = 100

// Unwrap returns the first store that is a T, among s and those that repeated
// calls of Unwrap return. One call usually reaches the engine, but a wrapper may
// declare an Unwrap that removes only its own layer.
func Unwrap[T any](s queue.Store) (found T, ok bool) {
	for range maxWrappers {
		found, ok = s.(T)
		if ok || s == nil {
			break
		}
		s = s.Unwrap()
	}
	return found, ok
}
