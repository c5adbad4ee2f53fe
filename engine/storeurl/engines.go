//go:build unix && !holdfast_lite

package storeurl

import (
	"cmp"
	"context"

	"example.com/holdfast/engine/redis"
	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// Options holds the options of each engine. Only those of the URL's engine are
// used. Nil, here or in a field, selects the defaults.
type Options struct {
	File   *holdfast.Options
	SQLite *sqlite.Options
	Redis  *redis.Options

	// SQLiteDriver is the database/sql name of the SQLite driver, which the program
	// must import. Empty: "sqlite" or "sqlite3", if exactly one is registered.
	// The store has its own connections. For EnqueueTx, use package sqlite.
	SQLiteDriver string

	// ForRestore sets the option of that name for whichever engine the URL selects.
	ForRestore bool
}

// restoring returns a copy of o in which each engine has ForRestore set.
func (o Options) restoring() *Options {
	o.File = new(*cmp.Or(o.File, &holdfast.Options{}))
	o.File.ForRestore = true
	o.SQLite = new(*cmp.Or(o.SQLite, &sqlite.Options{}))
	o.SQLite.ForRestore = true
	o.Redis = new(*cmp.Or(o.Redis, &redis.Options{}))
	o.Redis.ForRestore = true
	return &o
}

var redisOpeners = openers[*redis.Store, redis.Options]{redis.Open, redis.Create, redis.OpenOrCreate}

// openDatabase opens a store in SQLite or Redis.
func openDatabase(ctx context.Context, m mode, u URL, o *Options) (queue.Store, error) {
	if u.engine == SQLite {
		return openSQLite(ctx, m, u.path, o)
	}
	return redisOpeners.open(ctx, m, u.raw, o.Redis)
}

// openDamagedDatabase is OpenDamaged for a store in SQLite or Redis.
func openDamagedDatabase(ctx context.Context, u URL, o *Options) (queue.DamagedStore, error) {
	if u.engine == SQLite {
		return openDamagedSQLite(ctx, u.path, o)
	}
	return redis.OpenDamaged(ctx, u.raw, o.Redis)
}
