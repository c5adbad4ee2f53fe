//go:build unix

package storetest

import (
	"cmp"
	"context"
	"errors"
	"io"

	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
)

// OpenForRestore opens or creates the destination of a transfer as the command does.
func OpenForRestore(ctx context.Context, dir string, o *holdfast.Options) (*holdfast.Store, error) {
	closed := *cmp.Or(o, &holdfast.Options{})
	closed.ForRestore = true
	s, err := holdfast.OpenOrCreate(ctx, dir, &closed)
	if errors.Is(err, holdfast.ErrInterruptedInit) {
		return holdfast.ResumeCreate(ctx, dir, &closed)
	}
	return s, err
}

// Restore restores a backup into dir as the command does.
func Restore(ctx context.Context, backup io.Reader, dir string, o *holdfast.Options) error {
	s, err := OpenForRestore(ctx, dir, o)
	if err != nil {
		return err
	}
	defer s.Close()
	return Second(transfer.Restore(ctx, backup, s, transfer.Options{}))
}
