//go:build unix

package storeurl

import (
	"context"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// Open opens an existing store and never creates one. The result is the engine's
// own *Store, so a type assertion reaches the methods of one engine.
//
// Errors include [queue.ErrInvalid] for a bad URL, [queue.ErrNoStore],
// [queue.ErrVersion], [queue.ErrUnsafe], [queue.ErrDenied] and
// [queue.ErrUnavailable], and [errors.ErrUnsupported] for an engine that the
// build omits. They contain no password.
func Open(ctx context.Context, url string, o *Options) (queue.Store, error) {
	return open(ctx, openExisting, url, o)
}

// Create creates a store, which is durable on return, and opens it. It returns
// [queue.ErrExists] if there is one already, and otherwise fails as Open does.
func Create(ctx context.Context, url string, o *Options) (queue.Store, error) {
	return open(ctx, createNew, url, o)
}

// OpenOrCreate opens a store, creating it first if there is none.
func OpenOrCreate(ctx context.Context, url string, o *Options) (queue.Store, error) {
	return open(ctx, openOrCreate, url, o)
}

// A mode selects one of the three functions that every engine has.
type mode int

const (
	openExisting mode = iota
	createNew
	openOrCreate
)

// openers holds those functions of one engine, in the order of the modes.
type openers[S queue.Store, O any] [3]func(context.Context, string, *O) (S, error)

func (f openers[S, O]) open(ctx context.Context, m mode, location string, o *O) (queue.Store, error) {
	s, err := f[m](ctx, location, o)
	if err != nil {
		return nil, err // s is a nil pointer, which would make a non-nil Store
	}
	return s, nil
}

var fileOpeners = openers[*holdfast.Store, holdfast.Options]{holdfast.Open, holdfast.Create, holdfast.OpenOrCreate}

func open(ctx context.Context, m mode, url string, o *Options) (queue.Store, error) {
	if o != nil && o.ForRestore {
		o = o.restoring()
	}
	u, err := Parse(url)
	if err != nil {
		return nil, err
	}
	if o == nil {
		o = &Options{}
	}
	if u.engine == File {
		return fileOpeners.open(ctx, m, u.path, o.File)
	}
	return openDatabase(ctx, m, u, o)
}
