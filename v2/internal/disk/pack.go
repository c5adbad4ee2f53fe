//go:build unix

package disk

import (
	"cmp"
	"hash/crc32"
	"io"
	"slices"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/v2/internal/index"
)

const (
	SmallPayload   = 64 << 10 // messages up to this share objects
	MaxBatchObject = 1 << 20  // a shared object's size
)

var Castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns the CRC-32C of p. It detects damage and is never used as an
// identity.
func Checksum(p []byte) uint32 { return crc32.Checksum(p, Castagnoli) }

// Object is a new file in objects/.
type Object struct {
	Name Token
	File string // payloadFile or indexFile
	Data []byte
}

// PackPayloads moves the payloads of the changed records into new objects and
// stores their locations in the records. Small payloads share an object as the
// elements of a JSON array. A single payload is stored as it is.
func PackPayloads(tree *index.Tree, rand io.Reader) (objects []Object, err error) {
	type unstored struct {
		owner   core.Ref
		payload *core.Payload
	}
	var list []unstored
	for key, record := range tree.Changed() {
		for ref := range core.Refs(key, record) {
			for p := range ref.Payloads {
				if p.Data != nil {
					list = append(list, unstored{ref, p})
				}
			}
		}
	}
	// Keep delivery order, so that the messages of an object finish together.
	slices.SortFunc(list, func(a, b unstored) int {
		return cmp.Or(cmp.Compare(a.owner.Queue, b.owner.Queue), cmp.Compare(a.owner.Seq, b.owner.Seq))
	})

	var groups [][]*core.Payload
	shared := 0                   // index of the group being filled
	size := int64(MaxBatchObject) // its size; the first small payload starts a new one
	for _, u := range list {
		p := u.payload
		if p.Size > SmallPayload {
			groups = append(groups, []*core.Payload{p})
			continue
		}
		if size+p.Size+2 > MaxBatchObject {
			shared = len(groups)
			size = 0
			groups = append(groups, nil)
		}
		groups[shared] = append(groups[shared], p)
		size += p.Size + 1
	}
	for _, group := range groups {
		name, err := NewToken(rand)
		if err != nil {
			return nil, err
		}
		objects = append(objects, Object{name, PayloadFile, joinPayloads(name.String(), group)})
	}
	return objects, nil
}

// joinPayloads returns the content of one object and points the payloads at it.
func joinPayloads(name string, group []*core.Payload) []byte {
	data := group[0].Data
	if len(group) > 1 {
		size := int64(1)
		for _, p := range group {
			p.Offset = size
			size += p.Size + 1
		}
		data = make([]byte, 0, size)
		for i, p := range group {
			data = append(append(data, arraySeparator(i)), p.Data...)
		}
		data = append(data, ']')
	}
	for _, p := range group {
		p.Object = name
		p.Sum = Checksum(p.Data)
		p.Data = nil
	}
	return data
}

// Ref is the location of a stored payload.
type Ref struct {
	Object       Token
	Offset, Size int64
	Sum          uint32
}

// RefOf returns the location of a stored payload.
func RefOf(p *core.Payload) *Ref {
	object, _ := ParseToken(p.Object) // validated by decodeIndexRecord
	return &Ref{object, p.Offset, p.Size, p.Sum}
}

// AppendIndexObjects appends new segments and manifests to objects.
func AppendIndexObjects(objects []Object, list []index.Object) []Object {
	for _, o := range list {
		name, _ := ParseToken(o.Name) // from newObjectName
		objects = append(objects, Object{name, IndexFile, o.Data})
	}
	return objects
}

// arraySeparator returns the byte before element i of a JSON array.
func arraySeparator(i int) byte { return "[,"[min(i, 1)] }
