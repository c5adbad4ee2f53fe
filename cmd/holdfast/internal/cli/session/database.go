//go:build unix && !holdfast_lite

package session

import (
	"time"

	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/engine/storeurl"
)

// databaseOptions returns the options for a store in SQLite or Redis.
func databaseOptions(onBusy func(time.Duration) error) *storeurl.Options {
	return &storeurl.Options{SQLite: &sqlite.Options{OnBusy: onBusy}}
}
