//go:build unix

package remains

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/go-json-experiment/json/jsontext"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/v2/internal/disk"
)

const notJSON = "it is not valid JSON"

// Leftovers implements salvage.Source.
func (s *Source) Leftovers(ctx context.Context, used []*core.Payload, found func(salvage.Lost) error) error {
	if s.stateDamage != "" && len(s.state) > 0 {
		if err := found(whole(disk.StateFile, s.stateDamage, s.state)); err != nil {
			return err
		}
	}
	usedIn := map[string][]core.Payload{}
	for _, p := range used {
		usedIn[p.Object] = append(usedIn[p.Object], *p)
	}
	for _, object := range s.objectNames() {
		segment, err := s.readObject(ctx, object, disk.IndexFile)
		if err != nil {
			return err
		}
		payloads, err := s.readObject(ctx, object, disk.PayloadFile)
		if err != nil {
			return err
		}
		for _, lost := range append(s.lostIndex(object, segment), s.lostPayloads(object, payloads, usedIn[object])...) {
			if err := found(lost); err != nil {
				return err
			}
		}
	}
	return nil
}

func whole(file, reason string, data []byte) salvage.Lost {
	return salvage.Lost{Kind: salvage.Object, Source: file, Reason: reason, Data: data}
}

func isJSON(data []byte) bool {
	return jsontext.Value(data).IsValid(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

func (s *Source) lostIndex(object string, data []byte) []salvage.Lost {
	reason := s.badIndex[object]
	if reason == "" && !isJSON(data) {
		reason = notJSON
	}
	if reason == "" || len(data) == 0 {
		return nil
	}
	return []salvage.Lost{whole(disk.IndexPath(object), reason, data)}
}

// lostPayloads returns the payloads of an object that are neither used nor known to
// be damaged, and the whole object if it is damaged.
func (s *Source) lostPayloads(object string, data []byte, used []core.Payload) (lost []salvage.Lost) {
	if len(data) == 0 {
		return nil
	}
	file := disk.ObjectsDir + "/" + object + "/" + disk.PayloadFile
	if !isJSON(data) {
		return []salvage.Lost{whole(file, notJSON, data)}
	}
	if s.badPayloads[object] != nil {
		lost = append(lost, whole(file, "a payload does not match its checksum", data))
	}
	parts := elements(data)
	packed, known := s.packed[object]
	if !known && len(parts) > 1 {
		return append(lost, salvage.Lost{Kind: salvage.Payloads, Source: file, Count: len(parts), Data: data})
	}
	if !packed || parts == nil {
		parts = []core.Payload{{Size: int64(len(data))}}
	}
	taken := slices.Concat(used, s.badPayloads[object])
	slices.SortFunc(taken, func(a, b core.Payload) int { return cmp.Compare(a.Offset, b.Offset) })
	for _, p := range parts {
		for len(taken) > 0 && taken[0].Offset+taken[0].Size <= p.Offset {
			taken = taken[1:]
		}
		if len(taken) > 0 && taken[0].Offset <= p.Offset && p.Offset+p.Size <= taken[0].Offset+taken[0].Size {
			continue
		}
		lost = append(lost, salvage.Lost{Kind: salvage.Payload, Source: file, Offset: p.Offset, Data: data[p.Offset : p.Offset+p.Size]})
	}
	return lost
}

// elements returns the extents of the elements of valid JSON, or nil if it is not
// an array.
func elements(data []byte) (parts []core.Payload) {
	d := jsontext.NewDecoder(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if token, _ := d.ReadToken(); token.Kind() != '[' {
		return nil
	}
	for {
		value, err := d.ReadValue()
		if err != nil { // the end of the array
			return parts
		}
		size := int64(len(value))
		parts = append(parts, core.Payload{Offset: d.InputOffset() - size, Size: size})
	}
}
