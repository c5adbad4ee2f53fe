//go:build unix

package session

import (
	"context"
	"io"
	"os"

	holdfast "example.com/holdfast/v2"
)

// A FileStore is a Store with the maintenance methods of the file engine.
type FileStore interface {
	Store
	Holder(ctx context.Context) (*os.File, error)
	Recover(ctx context.Context) (holdfast.Recovery, error)
	Collect(ctx context.Context, o holdfast.CollectOptions) (holdfast.CollectReport, error)
	Inspect(ctx context.Context, o holdfast.InspectOptions) (holdfast.Inspection, error)
	Settings(ctx context.Context) (holdfast.Settings, error)
	Set(ctx context.Context, s holdfast.Settings) error
	Stats() holdfast.Stats
	Backup(ctx context.Context, dir string, o holdfast.BackupOptions) (holdfast.BackupReport, error)
	BackupTar(ctx context.Context, w io.Writer, o holdfast.BackupOptions) (holdfast.BackupReport, error)
}

type openFunc func(ctx context.Context, dir string, o *holdfast.Options) (FileStore, error)

// An Engine opens stores of the file engine. Tests substitute fakes.
type Engine struct {
	Create, Resume, Open, OpenReadOnly openFunc
	Verify                             func(ctx context.Context, dir string, o *holdfast.Options, v holdfast.VerifyOptions) (holdfast.Report, error)
}

// V2Engine returns the file engine.
func V2Engine() Engine {
	return Engine{
		Create:       opener(holdfast.Create),
		Resume:       opener(holdfast.ResumeCreate),
		Open:         opener(holdfast.Open),
		OpenReadOnly: opener(holdfast.OpenReadOnly),
		Verify:       holdfast.VerifyDir,
	}
}

// opener adapts open, taking care not to wrap a nil pointer in an interface.
func opener(open func(context.Context, string, *holdfast.Options) (*holdfast.Store, error)) openFunc {
	return func(ctx context.Context, dir string, o *holdfast.Options) (FileStore, error) {
		s, err := open(ctx, dir, o)
		if err != nil {
			return nil, err
		}
		return s, nil
	}
}
