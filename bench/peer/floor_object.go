//go:build unix

package peer

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sync/errgroup"
)

// FloorObject returns a floor that also writes the payload object which the
// file engine's format requires of an enqueue.
func FloorObject() Peer {
	return Peer{
		Key: "floor-object", Name: "floor: rename and payload object",
		Config: "Each call commits a 512-byte state by rename. An enqueue first writes its payloads to a file in a new directory, " +
			"and fsyncs that file, its directory, `objects/` and the state concurrently. This is the minimum cost of the file engine's format.",
		Floor: true, Open: openObjectFloor,
	}
}

type objectFloor struct {
	root, objects *os.File // directories
	made          int      // objects so far
}

func openObjectFloor(_ context.Context, dir string) (Queue, error) {
	path := filepath.Join(dir, "objects")
	if err := os.Mkdir(path, 0o700); err != nil {
		return nil, err
	}
	root, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	objects, err := os.Open(path)
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	f := &objectFloor{root: root, objects: objects}
	return &floor{durable: f.commit, close: f.close}, nil
}

// commit performs steps 4 to 7 of a commit in docs/format-v2.md.
func (f *objectFloor) commit(payloads []byte, enqueue bool) (err error) {
	var opened []*os.File
	defer func() {
		for _, file := range opened {
			err = errors.Join(err, file.Close())
		}
	}()
	create := func(name string, p []byte) error {
		file, err := os.Create(name)
		if err != nil {
			return err
		}
		opened = append(opened, file)
		_, err = file.Write(p)
		return err
	}
	temp := filepath.Join(f.root.Name(), "temp")
	if err := create(temp, make([]byte, 512)); err != nil {
		return err
	}
	var others []*os.File // synced beside the state
	if enqueue {
		dir, err := f.newObject()
		if err != nil {
			return err
		}
		opened = append(opened, dir)
		if err := create(filepath.Join(dir.Name(), "payload.json"), payloads); err != nil {
			return err
		}
		others = append([]*os.File{f.objects}, opened[1:]...)
	}
	var g errgroup.Group
	for _, file := range others {
		g.Go(file.Sync)
	}
	if err := errors.Join(opened[0].Sync(), g.Wait()); err != nil {
		return err
	}
	if err := os.Rename(temp, filepath.Join(f.root.Name(), "state")); err != nil {
		return err
	}
	return f.root.Sync()
}

// newObject creates and opens the directory of an object.
func (f *objectFloor) newObject() (*os.File, error) {
	f.made++
	path := filepath.Join(f.objects.Name(), strconv.Itoa(f.made))
	if err := os.Mkdir(path, 0o700); err != nil {
		return nil, err
	}
	return os.Open(path)
}

func (f *objectFloor) close() error { return errors.Join(f.root.Close(), f.objects.Close()) }
