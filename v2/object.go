//go:build unix

package holdfast

import (
	"cmp"
	"hash/crc32"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/v2/internal/index"
)

const (
	smallPayload   = 64 << 10 // messages up to this share objects
	maxBatchObject = 1 << 20  // a shared object's size
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum is the CRC-32C of a payload. It finds damage; it never stands for
// identity.
func checksum(p []byte) uint32 { return crc32.Checksum(p, castagnoli) }

// object is a new file in objects/.
type object struct {
	name token
	file string // payloadFile or indexFile
	data []byte
}

// packPayloads moves the payloads of the changed records into new objects and
// stores their locations in the records. Small payloads share an object as the
// elements of a JSON array. A single payload is stored as it is.
func packPayloads(tree *index.Tree, rand randReader) (objects []object, err error) {
	var refs []core.Ref
	for key, record := range tree.Changed() {
		for ref := range core.Refs(key, record) {
			if ref.Payload.Data != nil {
				refs = append(refs, ref)
			}
		}
	}
	// Keep delivery order, so that the messages of an object finish together.
	slices.SortFunc(refs, func(a, b core.Ref) int { return cmp.Or(cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.Seq, b.Seq)) })

	var groups [][]*core.Payload
	shared, size := 0, int64(maxBatchObject) // the group being filled; none yet
	for _, ref := range refs {
		p := ref.Payload
		if p.Size > smallPayload {
			groups = append(groups, []*core.Payload{p})
			continue
		}
		if size+p.Size+2 > maxBatchObject {
			shared, size, groups = len(groups), 0, append(groups, nil)
		}
		groups[shared], size = append(groups[shared], p), size+p.Size+1
	}
	for _, group := range groups {
		name, err := newToken(rand)
		if err != nil {
			return nil, err
		}
		objects = append(objects, object{name, payloadFile, joinPayloads(name.String(), group)})
	}
	return objects, nil
}

// joinPayloads returns the content of one object and points the payloads at it.
func joinPayloads(name string, group []*core.Payload) []byte {
	data := group[0].Data
	if len(group) > 1 {
		size := int64(1)
		for _, p := range group {
			p.Offset, size = size, size+p.Size+1
		}
		data = make([]byte, 0, size)
		for i, p := range group {
			data = append(append(data, opening(i)), p.Data...)
		}
		data = append(data, ']')
	}
	for _, p := range group {
		p.Object, p.Sum, p.Data = name, checksum(p.Data), nil
	}
	return data
}

// ref is the location of a stored payload.
type ref struct {
	object    token
	off, size int64
	sum       uint32
}

func refOf(p *core.Payload) *ref {
	object, _ := parseToken(p.Object) // validated by decodeIndexRecord
	return &ref{object, p.Offset, p.Size, p.Sum}
}

// newObjects returns the objects that st needs: its new payloads and, if
// maintain is set, the result of flushing and compacting its index.
func (s *Store) newObjects(st *state, maintain bool) ([]object, error) {
	objects, err := packPayloads(st.tree, s.rand)
	if err != nil || !maintain {
		return objects, err
	}
	segments, err := st.tree.Maintain(s.opts.index, s.newObjectName)
	return appendIndexObjects(objects, segments), indexError(err)
}

func (s *Store) newObjectName() (string, error) {
	name, err := newToken(s.rand)
	return name.String(), err
}

func appendIndexObjects(objects []object, list []index.Object) []object {
	for _, o := range list {
		name, _ := parseToken(o.Name) // from newObjectName
		objects = append(objects, object{name, indexFile, o.Data})
	}
	return objects
}
