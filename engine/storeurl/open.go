//go:build unix

package storeurl

import (
	"context"

	"example.com/holdfast/engine/redis"
	"example.com/holdfast/engine/sqlite"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// A Store is an open store. Its dynamic type is the engine's own *Store, so a
// type assertion reaches the methods of one engine.
type Store interface {
	queue.Store
	queue.Resolver

	// ID returns the identifier that the store's receipts carry.
	ID() string
}

// Options holds the options of each engine. Only those of the URL's engine are
// used. Nil, here or in a field, selects the defaults.
type Options struct {
	File   *holdfast.Options
	SQLite *sqlite.Options
	Redis  *redis.Options
}

// Open opens an existing store and never creates one.
//
// Errors include [queue.ErrInvalid] for a bad URL, [queue.ErrNoStore],
// [queue.ErrVersion], [queue.ErrUnsafe], [queue.ErrDenied] and
// [queue.ErrUnavailable]. They contain no password.
func Open(ctx context.Context, url string, o *Options) (Store, error) {
	return openers{holdfast.Open, sqlite.Open, redis.Open}.open(ctx, url, o)
}

// Create creates a store, which is durable on return, and opens it. It returns
// [queue.ErrExists] if there is one already, and otherwise fails as Open does.
func Create(ctx context.Context, url string, o *Options) (Store, error) {
	return openers{holdfast.Create, sqlite.Create, redis.Create}.open(ctx, url, o)
}

// OpenOrCreate opens a store, creating it first if there is none.
func OpenOrCreate(ctx context.Context, url string, o *Options) (Store, error) {
	return openers{holdfast.OpenOrCreate, sqlite.OpenOrCreate, redis.OpenOrCreate}.open(ctx, url, o)
}

// openers holds the same function of each engine.
type openers struct {
	file   func(context.Context, string, *holdfast.Options) (*holdfast.Store, error)
	sqlite func(context.Context, string, *sqlite.Options) (*sqlite.Store, error)
	redis  func(context.Context, string, *redis.Options) (*redis.Store, error)
}

func (f openers) open(ctx context.Context, url string, o *Options) (Store, error) {
	u, err := Parse(url)
	if err != nil {
		return nil, err
	}
	if o == nil {
		o = &Options{}
	}
	var s Store
	switch u.engine {
	case File:
		s, err = f.file(ctx, u.path, o.File)
	case SQLite:
		s, err = f.sqlite(ctx, u.path, o.SQLite)
	case Redis:
		s, err = f.redis(ctx, u.raw, o.Redis)
	}
	if err != nil {
		return nil, err // s holds a nil pointer
	}
	return s, nil
}
