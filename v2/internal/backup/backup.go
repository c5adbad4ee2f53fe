//go:build unix

package backup

import (
	"context"
	"crypto/sha256"
	"fmt"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/verify"
)

type Report = filestore.BackupReport

// Write copies a snapshot to a sink. progress may be nil.
func Write(ctx context.Context, to Sink, snap *disk.Snapshot, progress func(done, total int64)) (Report, error) {
	inv, err := readInventory(ctx, snap)
	if err != nil {
		return Report{}, err
	}
	state, err := disk.EncodeState(nil, snap.State)
	if err != nil {
		return Report{}, err
	}
	w := &writer{to: to, objects: snap.Objects, progress: progress, total: int64(len(state)) + inv.Report.PayloadBytes}
	err = eachIndexObject(snap.State, func(_ disk.Token, size int64) error {
		w.total += size
		return nil
	})
	if err != nil {
		return Report{}, err
	}
	if err := w.put(ctx, entry{file: disk.StateFile}, state, int64(len(state))); err != nil {
		return Report{}, err
	}
	err = eachIndexObject(snap.State, func(name disk.Token, size int64) error {
		data, err := disk.ReadIndexObject(snap.Objects, name, 0, size)
		if err != nil {
			return err
		}
		return w.put(ctx, entry{name, disk.IndexFile}, data, size)
	})
	if err != nil {
		return Report{}, err
	}
	for _, list := range inv.Payloads {
		if err := w.putPayloads(ctx, list); err != nil {
			return Report{}, err
		}
	}
	return w.finish(newManifest(snap, &inv.Report, w.files))
}

// readInventory is like verify.ReadInventory, but returns a fault as an error.
func readInventory(ctx context.Context, snap *disk.Snapshot) (*verify.Inventory, error) {
	inv, err := verify.ReadInventory(ctx, snap)
	if err != nil {
		return nil, err
	}
	return inv, verify.FirstFault(&inv.Report)
}

// eachIndexObject calls f for the index manifests and then for the segments. It
// reads no manifest before f has seen them all, so f may be what creates them.
func eachIndexObject(st *disk.State, f func(name disk.Token, size int64) error) error {
	manifests := st.Manifests()
	for _, name := range verify.SortedTokens(manifests) {
		if err := f(name, manifests[name]); err != nil {
			return err
		}
	}
	sizes, err := st.IndexObjects()
	for _, name := range verify.SortedTokens(sizes) {
		if _, done := manifests[name]; !done && err == nil {
			err = f(name, sizes[name])
		}
	}
	return err
}

// writer passes files to a sink and records them for the manifest.
type writer struct {
	to          Sink
	objects     fsguard.Dir
	files       []fileSum
	progress    func(done, total int64)
	done, total int64
}

// put writes one file and advances the progress by step bytes.
func (w *writer) put(ctx context.Context, e entry, data []byte, step int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := w.to.put(e, data); err != nil {
		return err
	}
	w.files = append(w.files, fileSum{e.path(), int64(len(data)), fmt.Sprintf("%x", sha256.Sum256(data))})
	w.done += step
	if w.progress != nil {
		w.progress(w.done, w.total)
	}
	return nil
}

// putPayloads copies the referenced payloads of one object: a single one as it
// is, several as a JSON array. It omits the payloads of finished messages.
func (w *writer) putPayloads(ctx context.Context, list []verify.Payload) error {
	reader := &disk.PayloadReader{Objects: w.objects}
	defer reader.Close()
	var data []byte
	var size int64
	for i, p := range list {
		payload, damage, err := p.Read(reader)
		switch {
		case err != nil:
			return err
		case damage != "":
			return fmt.Errorf("%s: the payload of %s/%s: %s: %w", p.Path(), p.Queue, p.ID, damage, queue.ErrDamaged)
		case len(list) == 1:
			data = payload
		default:
			data = append(append(data, disk.ArraySeparator(i)), payload...)
		}
		size += p.Size
	}
	if len(list) > 1 {
		data = append(data, ']')
	}
	return w.put(ctx, entry{list[0].Object, disk.PayloadFile}, data, size)
}

func (w *writer) finish(m manifest) (Report, error) {
	text, err := m.encode()
	if err != nil {
		return Report{}, err
	}
	if err := w.to.finish(text); err != nil {
		return Report{}, err
	}
	r := Report{
		Store: m.Store, Revision: m.Revision, Taken: m.Taken, Messages: m.Messages, Failed: m.Failed,
		Files: int64(len(m.Files) + 1), Bytes: int64(len(text)),
	}
	for _, f := range m.Files {
		r.Bytes += f.Size
	}
	return r, nil
}
