//go:build unix

package peer

import (
	"context"
	"errors"
	"os"
	"path/filepath"
)

// FloorRename returns a floor that commits by atomic rename.
func FloorRename() Peer {
	return Peer{
		Key: "floor-rename", Name: "floor: rename commit",
		Config: "Each call writes a temporary file, fsyncs it, renames it and fsyncs the directory. This is the minimum cost of a commit by rename.",
		Floor:  true,
		Open: func(_ context.Context, dir string) (Queue, error) {
			d, err := os.Open(dir)
			if err != nil {
				return nil, err
			}
			temp, name := filepath.Join(dir, "temp"), filepath.Join(dir, "state")
			return &floor{close: d.Close, durable: func(p []byte, _ bool) error {
				if err := writeSynced(temp, p); err != nil {
					return err
				}
				if err := os.Rename(temp, name); err != nil {
					return err
				}
				return d.Sync()
			}}, nil
		},
	}
}

func writeSynced(name string, p []byte) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(p)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
