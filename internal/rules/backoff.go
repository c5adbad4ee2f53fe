package rules

import "time"

// Doubled returns min(limit, first·2ⁿ) without overflow.
func Doubled(first, limit time.Duration, n uint64) time.Duration {
	for ; n > 0 && first < limit; n-- {
		if first > limit/2 {
			return limit
		}
		first *= 2
	}
	return min(first, limit)
}
