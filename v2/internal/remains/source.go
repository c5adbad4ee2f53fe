//go:build unix

// Package remains reads what is left of a damaged file store, as the source of a
// salvage. It opens files only for reading and creates none. It needs neither
// format.json nor the transfer lock. docs/format-v2.md states its rules of proof.
package remains

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/liveness"
)

// Source implements salvage.Source.
type Source struct {
	path      string
	namespace fsguard.Dir
	objects   fsguard.Dir // nil if it is missing; has a shared flock, which stops Collect
	own       *liveness.Registry
	payloads  disk.PayloadReader

	state       []byte // the content of state.json; nil if it is missing
	stateDamage string
	damage      []string
	listed      []string                  // the names in objects
	badIndex    map[string]string         // the reason, by object
	badPayloads map[string][]core.Payload // by object
	packed      map[string]bool           // by object, if a record shows whether it has several payloads
}

// Open opens the store in root, which is at path. own has the holders of this
// process. It returns salvage.ErrInUse if another process that has claimed
// messages is still running.
func Open(root fsguard.Dir, path string, own *liveness.Registry) (_ *Source, err error) {
	s := &Source{path: path, own: own, badIndex: map[string]string{}, badPayloads: map[string][]core.Payload{}, packed: map[string]bool{}}
	s.namespace, err = disk.OpenDir(root, disk.NamespaceDir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", path, queue.ErrNoStore)
	}
	if err != nil {
		return nil, err
	}
	if err := errors.Join(s.shareObjects(), s.checkHolders()); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Source) shareObjects() error {
	objects, err := s.namespace.OpenDir(disk.ObjectsDir)
	if isDamage(err) {
		s.report(disk.ObjectsDir, err.Error())
		return nil
	}
	if err != nil {
		return err
	}
	s.objects = objects
	s.payloads.Objects = objects
	free, err := objects.TryLock(fsguard.Shared)
	if err == nil && !free {
		return fmt.Errorf("%w: garbage collection is running", salvage.ErrInUse)
	}
	return disk.LockError(err)
}

// checkHolders looks for a running consumer, which may be idle now and finish a
// message later.
func (s *Source) checkHolders() error {
	holders, err := s.namespace.OpenDir(disk.HoldersDir)
	if isDamage(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer holders.Close() // read-only
	names, err := holders.ReadDir()
	if err != nil && !isDamage(err) {
		return err
	}
	for _, name := range names {
		file, err := holders.Open(name)
		if err != nil {
			continue // that shows no process
		}
		free, err := file.TryLock(fsguard.Shared)
		_ = file.Close() // read-only
		if err == nil && !free && !s.own.Has(name) {
			return fmt.Errorf("%w: a process that has claimed messages is still running", salvage.ErrInUse)
		}
	}
	return nil
}

func (s *Source) report(file, reason string) { s.damage = append(s.damage, file+": "+reason) }

// StoreID implements salvage.Source.
func (s *Source) StoreID(context.Context) (string, error) {
	format, err := readFile(s.namespace, disk.FormatFile)
	if err != nil {
		return "", err
	}
	id, err := disk.DecodeFormat(format)
	if err != nil {
		return "", nil // Read reports it
	}
	return id.String(), nil
}

// Read implements salvage.Source.
func (s *Source) Read(ctx context.Context) (*salvage.Remains, error) {
	reader := disk.NewIndexReader(func() fsguard.Dir { return s.objects })
	tree, err := s.readState(reader)
	if err != nil {
		return nil, err
	}
	s.listed, err = s.list(s.objects, disk.ObjectsDir)
	if err != nil {
		return nil, err
	}
	load := func(object string) ([]byte, error) { return s.readObject(ctx, object, disk.IndexFile) }
	survey, err := index.NewSurvey(tree, reader, load, func(key string) bool { return core.IsPrimary(key) || key == core.CopyKey })
	if err != nil {
		return nil, err
	}
	for _, f := range survey.Faults {
		if f.Object == "" {
			s.stateDamage = f.Reason
			s.report(disk.StateFile, f.Reason)
		} else {
			s.badIndex[f.Object] = f.Reason
			s.report(disk.IndexPath(f.Object), f.Reason)
		}
	}
	if tree == nil {
		body, sum, _ := disk.CutTrailer(s.state)
		survey.AddLoose(index.FlipBack(body, sum))
	}
	if !survey.Complete() {
		if err := s.addUnreferenced(ctx, survey); err != nil {
			return nil, err
		}
	}
	for _, r := range survey.Proven {
		if r.Key == core.CopyKey {
			return nil, core.ErrCopying
		}
		if q, _ := r.Value.(core.Queue); q.Import.Token != "" && q.Removal == "" {
			s.report(r.Key, "a v1 import was unfinished, so some messages may be only in the v1 directory")
		}
	}
	return &salvage.Remains{
		Path: s.path, Unknown: survey.Unknown, Damage: s.damage,
		Records: s.records(survey.Proven), Doubtful: s.records(survey.Doubtful),
	}, nil
}

// readState returns the index, or nil if state.json is damaged.
func (s *Source) readState(reader *index.Reader) (*index.Tree, error) {
	format, err := readFile(s.namespace, disk.FormatFile)
	if err != nil {
		return nil, err
	}
	_, formatErr := disk.DecodeFormat(format)
	if formatErr != nil {
		s.report(disk.FormatFile, reasonOf(format, formatErr))
	}
	s.state, err = readFile(s.namespace, disk.StateFile)
	if err != nil {
		return nil, err
	}
	st, err := disk.DecodeState(s.state, reader)
	if err == nil {
		return st.Tree, nil
	}
	if errors.Is(err, queue.ErrVersion) {
		return nil, err
	}
	if errors.Is(formatErr, queue.ErrVersion) {
		return nil, formatErr
	}
	s.stateDamage = reasonOf(s.state, err)
	s.report(disk.StateFile, s.stateDamage)
	return nil, nil
}

func reasonOf(content []byte, err error) string {
	if content == nil {
		return "missing"
	}
	if corrupt, ok := errors.AsType[*disk.CorruptError](err); ok {
		return corrupt.Reason
	}
	return err.Error()
}

// addUnreferenced adds the records of temporary files and unreferenced segments.
// They prove nothing, but may be all that is left of a message.
func (s *Source) addUnreferenced(ctx context.Context, survey *index.Survey) error {
	for _, object := range s.listed {
		if survey.Objects[object] {
			continue
		}
		text, err := s.readObject(ctx, object, disk.IndexFile)
		if err != nil {
			return err
		}
		survey.AddLoose(text)
	}
	names, err := s.list(s.namespace, disk.NamespaceDir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !disk.IsTemp(name) {
			continue
		}
		text, err := readFile(s.namespace, name)
		if err != nil {
			return err
		}
		survey.AddLoose(text)
	}
	return nil
}

// records converts a list, and notes what it shows about the payload objects.
func (s *Source) records(list []index.Record) []core.Record {
	records := make([]core.Record, len(list))
	for i, r := range list {
		records[i] = core.Record(r)
		for m := range core.Refs(r.Key, r.Value) {
			for p := range m.Payloads {
				s.packed[p.Object] = s.packed[p.Object] || p.Offset > 0
			}
		}
	}
	return records
}

// Payload implements salvage.Source.
func (s *Source) Payload(ctx context.Context, p *core.Payload) ([]byte, error) {
	if err := ctx.Err(); err != nil || s.objects == nil {
		return nil, err
	}
	data, damage, err := s.payloads.Read(disk.RefOf(p))
	if damage != "" || isDamage(err) {
		s.badPayloads[p.Object] = append(s.badPayloads[p.Object], *p)
		return nil, nil
	}
	return data, err
}

// Unchanged implements salvage.Source. Every commit replaces state.json.
func (s *Source) Unchanged(context.Context) error {
	state, err := readFile(s.namespace, disk.StateFile)
	if err != nil {
		return err
	}
	if !bytes.Equal(state, s.state) {
		return fmt.Errorf("%w: it has changed during the salvage", salvage.ErrInUse)
	}
	return s.checkHolders()
}

// Close implements salvage.Source.
func (s *Source) Close() error {
	s.payloads.Close()
	if s.objects != nil {
		_ = s.objects.Unlock() // a forked child may still share the descriptor
		_ = s.objects.Close()  // read-only
	}
	return s.namespace.Close()
}
