//go:build unix

package session

import (
	"context"

	"example.com/holdfast/internal/filestore"
	holdfast "example.com/holdfast/v2"
)

// A FileStore is a Store with the maintenance methods of the file engine.
type FileStore = filestore.Store

type openFunc func(ctx context.Context, dir string, o *holdfast.Options) (FileStore, error)

// An Engine opens stores of the file engine. Tests substitute fakes.
type Engine struct {
	Create, Resume, Open, OpenReadOnly openFunc
	Verify                             func(ctx context.Context, dir string, o *holdfast.Options, v filestore.VerifyOptions) (filestore.Report, error)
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

// opener adapts open to return the maintenance methods too.
func opener(open func(context.Context, string, *holdfast.Options) (*holdfast.Store, error)) openFunc {
	return func(ctx context.Context, dir string, o *holdfast.Options) (FileStore, error) {
		s, err := open(ctx, dir, o)
		if err != nil {
			return nil, err
		}
		return filestore.Of(s), nil
	}
}
