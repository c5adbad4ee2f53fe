//go:build unix

package session

import (
	"context"
	"io"
	"os"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
)

// A Store is what the command needs of an open store: the contract, and what
// only an operator asks of the v2 engine.
type Store interface {
	queue.Store
	queue.Collector
	ID() string
	Holder(ctx context.Context) (*os.File, error)
	Recover(ctx context.Context) (holdfast.Recovery, error)
	Collect(ctx context.Context, o holdfast.CollectOptions) (holdfast.CollectReport, error)
	Resolve(ctx context.Context, u *queue.UncertainError) (committed bool, err error)
	Settings(ctx context.Context) (holdfast.Settings, error)
	Set(ctx context.Context, s holdfast.Settings) error
	Stats() holdfast.Stats
	Backup(ctx context.Context, dir string, o holdfast.BackupOptions) (holdfast.BackupReport, error)
	BackupTar(ctx context.Context, w io.Writer, o holdfast.BackupOptions) (holdfast.BackupReport, error)
}

type openFunc func(ctx context.Context, dir string, o *holdfast.Options) (Store, error)

// An Engine is how stores are opened. Tests put a simpler one in its place.
type Engine struct {
	Create, Resume, Open, OpenReadOnly openFunc
	Verify                             func(ctx context.Context, dir string, o *holdfast.Options, v holdfast.VerifyOptions) (holdfast.Report, error)
}

func V2Engine() Engine {
	return Engine{
		Create:       opener(holdfast.Create),
		Resume:       opener(holdfast.ResumeCreate),
		Open:         opener(holdfast.Open),
		OpenReadOnly: opener(holdfast.OpenReadOnly),
		Verify:       holdfast.VerifyDir,
	}
}

// opener keeps a nil *Store from becoming a store that is not nil.
func opener(open func(context.Context, string, *holdfast.Options) (*holdfast.Store, error)) openFunc {
	return func(ctx context.Context, dir string, o *holdfast.Options) (Store, error) {
		s, err := open(ctx, dir, o)
		if err != nil {
			return nil, err
		}
		return s, nil
	}
}
