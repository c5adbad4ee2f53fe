//go:build unix

package peer

import (
	"context"
	"fmt"
	"path/filepath"

	"example.com/holdfast/queue/sqlite"
	holdfast "example.com/holdfast/v2"
)

// Holdfast returns a peer for the file engine.
func Holdfast() Peer {
	return Peer{
		Key: "holdfast", Name: "Holdfast file", Engine: "file",
		Config: "Package v2 with default options. On every engine, package worker has its defaults, without logging.",
		Open:   openFile, HasWorker: true,
	}
}

type fileEngine struct {
	holdfastQueue
	files *holdfast.Store
}

func openFile(ctx context.Context, dir string) (Queue, error) {
	s, err := holdfast.OpenOrCreate(ctx, filepath.Join(dir, "queue"), nil)
	if err != nil {
		return nil, err
	}
	return &fileEngine{holdfastQueue{s}, s}, nil
}

func (q *fileEngine) Verify(ctx context.Context) error {
	r, err := q.files.Verify(ctx, holdfast.VerifyOptions{})
	if err == nil && !r.OK {
		err = fmt.Errorf("verify: %+v", r.Faults)
	}
	return err
}

func (q *fileEngine) StateFile() string {
	return filepath.Join(q.files.Dir(), ".fs-safe-queue-v2", "state.json")
}

// HoldfastSQLite returns a peer for the SQLite engine.
func HoldfastSQLite() Peer {
	return Peer{
		Key: "holdfast-sqlite", Name: "Holdfast SQLite", Engine: "SQLite",
		Config: "Package queue/sqlite (pure Go) with default options. Producers and worker share one Store, as on the file engine.",
		Open:   openSQLiteEngine, HasWorker: true,
	}
}

type sqliteEngine struct {
	holdfastQueue
	Verifier
}

func openSQLiteEngine(ctx context.Context, dir string) (Queue, error) {
	s, err := sqlite.OpenOrCreate(ctx, filepath.Join(dir, "queue.db"), nil)
	if err != nil {
		return nil, err
	}
	return &sqliteEngine{holdfastQueue{s}, s}, nil
}
