//go:build unix

package holdfast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// A restoring is a store in the making, of a copy.
type restoring struct {
	s     *Store
	from  source
	space fsguard.Dir // under its name for the time being
	fileBatch

	old       *disk.State // as it was copied; its runs are read where they were put
	text      []byte      // of it
	wanted    map[string]wantedFile
	unpacking *unpacking     // nil until the first object comes
	stages    []func() error // each fills wanted when the files before it have arrived
	arrived   []manifestFact
	report    Report // of the copy

	st  *disk.State // the new one
	out Restored
}

// A wantedFile is what the copied state says of a file: of a run, or of the messages that
// lie in an object, in their order.
type wantedFile struct {
	object disk.Token // of the index, if parts is nil
	size   int64
	parts  []part
}

// newRestoring makes the namespace, as Create does, but for the state and what goes by its
// size.
func (s *Store) newRestoring(root fsguard.Dir, from source) (*restoring, error) {
	x := &restoring{s: s, from: from, fileBatch: fileBatch{fs: s.fs}}
	if err := x.begin(root); err != nil {
		x.close()
		return nil, err
	}
	return x, nil
}

func (x *restoring) begin(root fsguard.Dir) error {
	err := root.Mkdir(disk.RestoringDir)
	if err != nil {
		return err
	}
	if x.space, err = disk.OpenDir(root, disk.RestoringDir); err != nil {
		return err
	}
	for _, name := range []string{disk.ObjectsDir, disk.HoldersDir} {
		if err := x.space.Mkdir(name); err != nil {
			return err
		}
	}
	err = disk.CreateSynced(x.space, disk.LockFile, func(f fsguard.File) error {
		_, err := f.WriteAt([]byte(disk.BlankRecord), 0)
		return err
	})
	if err != nil {
		return err
	}
	x.objects, err = disk.OpenDir(x.space, disk.ObjectsDir)
	return err
}

func (x *restoring) close() {
	x.fileBatch.close()
	for _, d := range []fsguard.Dir{x.objects, x.space} {
		if d != nil {
			_ = d.Close() // synced before, or given up
		}
	}
}

// takeAll takes every file of the copy, and the manifest behind them.
func (x *restoring) takeAll(ctx context.Context) error {
	for {
		if err := ctx.Err(); err != nil {
			return err
		}
		path, err := x.from.next()
		switch {
		case err == io.EOF:
			return &BackupError{Entry: disk.ManifestFile, Reason: "is missing: the copy is cut off, or was not finished"}
		case err != nil:
			return err
		case path != disk.ManifestFile:
			if err := x.take(path); err != nil {
				return err
			}
			continue
		}
		text, err := readWhole(x.from, path, mostManifest(len(x.arrived)))
		if err != nil {
			return err
		}
		if err := x.finish(text); err != nil {
			return err
		}
		if path, err = x.from.next(); err != io.EOF {
			if err == nil {
				err = &BackupError{Entry: path, Reason: "stands behind the manifest"}
			}
			return err
		}
		return x.sync()
	}
}

// take takes one file, if it is one that may come now.
func (x *restoring) take(path string) error {
	if path == disk.StateFile && x.old == nil {
		text, err := readWhole(x.from, path, disk.MaxStateBytes)
		if err != nil {
			return err
		}
		x.arrived = append(x.arrived, factOf(path, text))
		return x.state(text)
	}
	want, ok := x.wanted[path]
	if !ok {
		return &BackupError{Entry: path, Reason: x.unwanted(path)}
	}
	delete(x.wanted, path)
	if want.parts != nil {
		return x.unpack(path, want.parts)
	}
	text, err := readWhole(x.from, path, want.size)
	if err != nil {
		return err
	}
	if err := x.write(newObject(want.object, disk.IndexFile, text)); err != nil {
		return err
	}
	x.arrived = append(x.arrived, factOf(path, text))
	return x.advance()
}

// unwanted says why a file may not come.
func (x *restoring) unwanted(path string) string {
	object, _, ok := splitObject(path)
	switch {
	case slices.ContainsFunc(x.arrived, func(f manifestFact) bool { return f.Path == path }):
		return "comes twice"
	case x.old == nil:
		return "comes before " + disk.StateFile
	case len(x.stages) > 0 && ok:
		return "comes before the index, or nothing names object " + object.String()
	}
	return "is nothing that " + disk.StateFile + " names"
}

// state takes the copied state, and with it what is to come next.
func (x *restoring) state(text []byte) error {
	st, err := disk.DecodeState(text, disk.NewIndexReader(func() fsguard.Dir { return x.objects }))
	if err != nil {
		return badState(err)
	}
	x.old, x.text, x.wanted = st, text, map[string]wantedFile{}
	manifests := st.Manifests()
	want := func(sizes map[disk.Token]int64) {
		for name, size := range sizes {
			x.wanted[disk.IndexPath(name.String())] = wantedFile{object: name, size: size}
		}
	}
	wantSegments := func() error {
		sizes, err := st.IndexObjects()
		if c, ok := errors.AsType[*CorruptError](err); ok {
			return &BackupError{Entry: c.File, Reason: c.Reason, Err: err}
		}
		maps.DeleteFunc(sizes, func(name disk.Token, _ int64) bool { return manifests[name] > 0 })
		want(sizes)
		return err
	}
	want(manifests)
	x.stages = []func() error{wantSegments, x.survey}
	return x.advance()
}

// advance starts the next stage once every wanted file has arrived.
func (x *restoring) advance() (err error) {
	for err == nil && len(x.wanted) == 0 && len(x.stages) > 0 {
		err, x.stages = x.stages[0](), x.stages[1:]
	}
	return err
}

func badState(err error) error {
	return &BackupError{Entry: disk.StateFile, Reason: err.Error(), Err: err}
}

func badFault(f *Fault) error {
	return &BackupError{Entry: f.where(), Reason: f.Reason, Err: &CorruptError{File: f.File, Offset: -1, Reason: f.Reason}}
}

// survey finds out, when all runs are there, which objects are to come.
func (x *restoring) survey() error {
	h := &disk.Snapshot{State: x.old, Objects: x.objects, Now: x.s.clock.Now(), Confirmed: true}
	i := &inspection{Snapshot: h, named: map[disk.Token]bool{}}
	if err := i.gather(); err != nil {
		return err
	}
	if len(i.report.Faults) > 0 {
		return badFault(&i.report.Faults[0])
	}
	x.report = i.report
	space, err := x.space.Space()
	if err != nil {
		return err
	}
	var all uint64
	for parts := range byObject(i.parts) {
		last := parts[len(parts)-1]
		path, end := payloadPath(last.object), uint64(last.off+last.size)
		if all += end; end > space.Free || all > space.Free {
			return fmt.Errorf("%s of the copy takes %d bytes, the disk has %d left: %w", path, end, space.Free-(all-end), unix.ENOSPC)
		}
		x.wanted[path] = wantedFile{parts: parts}
	}
	return nil
}

// finish holds the manifest against what has come.
func (x *restoring) finish(text []byte) error {
	m, err := decodeManifest(text)
	if err != nil {
		return err
	}
	if x.old == nil {
		return &BackupError{Entry: disk.StateFile, Reason: "is missing"}
	}
	for path := range x.wanted {
		return &BackupError{Entry: path, Reason: "is missing"}
	}
	for i, got := range x.arrived {
		switch {
		case i >= len(m.Files) || m.Files[i].Path != got.Path:
			return &BackupError{Entry: got.Path, Reason: "is not what the manifest names there"}
		case m.Files[i] != got:
			return &BackupError{Entry: got.Path, Reason: "was changed: its length or its SHA-256 is not what the manifest says"}
		}
	}
	if len(m.Files) > len(x.arrived) {
		return &BackupError{Entry: m.Files[len(x.arrived)].Path, Reason: "is missing"}
	}
	want := newManifest(x.old, instant{Wall: m.Taken}, x.report)
	if want.Files = m.Files; string(want.encode()) != string(text) {
		return &BackupError{Entry: disk.ManifestFile, Reason: "tells of another state than that of the copy"}
	}
	return nil
}

// restoredFence is added to the fence, so that it exceeds every fence that the
// original store can have issued since the backup.
const restoredFence = 1 << 32

// found makes what the new state needs beside the objects, and the state itself last.
func (x *restoring) found() error {
	var err error
	var store, commit disk.Token
	for _, t := range []*disk.Token{&store, &commit} {
		if *t, err = disk.NewToken(x.s.rand); err != nil {
			return err
		}
	}
	x.st = x.old.Next(commit)
	x.st.Store, x.st.Resolved = store, nil
	tx := &core.Tx{Tables: x.st.Tree, Now: x.s.clock.Now()}
	err = tx.Update(func(tx *core.Tx) error {
		x.out.Returned = tx.Restart(restoredFence)
		return nil
	})
	if err != nil {
		return disk.IndexError(err)
	}
	objects, err := x.s.newObjects(x.st, true)
	for _, o := range objects {
		err = cmp.Or(err, x.write(o))
	}
	if err := cmp.Or(err, x.sync()); err != nil {
		return err
	}
	err = createReserve(x.space, x.s.reserveFileSize(x.st, int64(len(x.text))))
	if err != nil {
		return err
	}
	if err := x.objects.Sync(); err != nil {
		return err
	}
	return disk.WriteFirstState(x.space, x.st)
}

// verify reads the new store from the disk, all of it, before it is called one.
func (x *restoring) verify(ctx context.Context, o VerifyOptions) error {
	p := &disk.Handles{Namespace: x.space, Objects: x.objects}
	var err error
	if p.Format, err = disk.OpenFile(x.space.Open, disk.FormatFile); err != nil {
		return err
	}
	defer p.Format.Close() // only read
	if p.Lock, err = disk.OpenFile(x.space.Open, disk.LockFile); err != nil {
		return err
	}
	defer p.Lock.Close() // only read
	c, err := x.s.readUnlocked(p)
	if err != nil {
		return err
	}
	h := &disk.Snapshot{Objects: x.objects, Now: x.s.clock.Now(), Confirmed: true}
	h.State = h.WithOwnReader(c.State)
	i := &inspection{Snapshot: h, named: map[disk.Token]bool{}}
	if err := i.look(p, h.State); err != nil {
		return err
	}
	if err := i.finish(ctx, o); err != nil {
		return err
	}
	r := &i.report
	if len(r.Faults) > 0 {
		return badFault(&r.Faults[0])
	}
	if c.State.Store != x.st.Store || c.State.Commit != x.st.Commit || r.Processing != 0 {
		return errors.New("what was restored is not what was copied: a fault of this program")
	}
	x.out = Restored{
		Store: r.Store, Revision: r.Revision, CopyOf: x.old.Store.String(), CopyRevision: x.old.Revision,
		Messages: r.Messages, Failed: r.Failed, Returned: x.out.Returned, OpenImports: r.OpenImports,
		Objects: r.Objects, PayloadBytes: r.PayloadBytes,
	}
	return nil
}
