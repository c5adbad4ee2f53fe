//go:build unix && !holdfast_lite

package session

import (
	"time"

	"example.com/holdfast/cmd/holdfast/internal/sqlitedriver"
	"example.com/holdfast/engine/redis"
	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/engine/storeurl"
)

// databaseOptions returns the options for a store in SQLite or Redis. onBusy alone
// decides how long to wait for a lock.
func databaseOptions(onBusy func(time.Duration) error) *storeurl.Options {
	return &storeurl.Options{
		SQLite:       &sqlite.Options{BusyTimeout: -1, OnBusy: onBusy},
		SQLiteDriver: sqlitedriver.Name,
	}
}

// withLog makes the engines write their warnings to stderr, and returns o.
func (sess *Session) withLog(o *storeurl.Options) *storeurl.Options {
	o.Redis = &redis.Options{Logger: sess.Logger()}
	return o
}

// readDatabaseOptions is like databaseOptions, for a command that only reads. It
// does not upgrade the store, which would stop the programs of an earlier release.
func readDatabaseOptions(onBusy func(time.Duration) error) *storeurl.Options {
	o := databaseOptions(onBusy)
	o.SQLite.NoUpgrade = true
	return o
}
