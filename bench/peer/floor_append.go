//go:build unix

package peer

import (
	"context"
	"os"
	"path/filepath"
)

// FloorAppend returns a floor that appends to a file and syncs its data.
func FloorAppend() Peer {
	return Peer{
		Key: "floor-append", Name: "reference: log append",
		Config: "Each call appends to one file and calls `fdatasync`. This shows what a log-based commit costs on the same disk.",
		Floor:  true,
		Open: func(_ context.Context, dir string) (Queue, error) {
			f, err := os.OpenFile(filepath.Join(dir, "log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
			if err != nil {
				return nil, err
			}
			return &floor{close: f.Close, durable: func(p []byte, _ bool) error {
				if _, err := f.Write(p); err != nil {
					return err
				}
				return datasync(f)
			}}, nil
		},
	}
}
