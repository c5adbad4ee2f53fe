//go:build unix && !holdfast_lite

package storeurl

import (
	"context"

	"example.com/holdfast/engine/redis"
	"example.com/holdfast/engine/sqlite"
	holdfast "example.com/holdfast/v2"
)

// Options holds the options of each engine. Only those of the URL's engine are
// used. Nil, here or in a field, selects the defaults.
type Options struct {
	File   *holdfast.Options
	SQLite *sqlite.Options
	Redis  *redis.Options
}

var (
	sqliteOpeners = openers[*sqlite.Store, sqlite.Options]{sqlite.Open, sqlite.Create, sqlite.OpenOrCreate}
	redisOpeners  = openers[*redis.Store, redis.Options]{redis.Open, redis.Create, redis.OpenOrCreate}
)

// openDatabase opens a store in SQLite or Redis.
func openDatabase(ctx context.Context, m mode, u URL, o *Options) (Store, error) {
	if u.engine == SQLite {
		return sqliteOpeners.open(ctx, m, u.path, o.SQLite)
	}
	return redisOpeners.open(ctx, m, u.raw, o.Redis)
}
