package redis

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/queue"
)

// salvageSource reads the records and payloads of a store with lua/salvage.lua.
type salvageSource struct {
	store      *Store // its own calls may all fail
	state      salvageState
	unreadable []string        // keys, sorted
	altered    map[string]bool // names of payloads
}

// salvageState describes the keys. Every commit changes it.
type salvageState struct {
	Header               string // as stored
	ID                   string // empty if the header is unreadable
	Fence                uint64
	Records, WantRecords int64 // in the hash, and according to the header
	HasFormat            bool
	IndexChanged         bool
}

// hashPage is one step of a scan.
type hashPage struct {
	Fields []struct{ Name, Packed string }
	Next   string
}

// OpenDamaged opens a store as the source of transfer.Salvage, even if [Open] refuses
// it as corrupt. It reads the records and payloads, not the index, and changes no key.
// Otherwise it fails as Open does. The caller must close the result.
func OpenDamaged(ctx context.Context, url string, o *Options) (queue.DamagedStore, error) {
	source := &salvageSource{altered: map[string]bool{}}
	store, err := connect(ctx, url, o, func(r *runner, ctx context.Context) (_ string, err error) {
		source.state, err = query[salvageState](ctx, r, "salvageState")
		return "", err
	})
	if err != nil {
		return nil, err
	}
	source.store = store
	return source, nil
}

// scan returns all fields of a hash, each with what call has packed for it.
func (s *salvageSource) scan(ctx context.Context, call string) (map[string]string, error) {
	fields := map[string]string{}
	for cursor := ""; ; {
		page, err := query[hashPage](ctx, s.store.r, call, cursor)
		if err != nil {
			return nil, err
		}
		for _, f := range page.Fields {
			fields[f.Name] = f.Packed
		}
		cursor = page.Next
		if cursor == "" {
			return fields, nil
		}
	}
}

func (s *salvageSource) StoreID(context.Context) (string, error) { return s.state.ID, nil }

func (s *salvageSource) Read(ctx context.Context) (*salvage.Remains, error) {
	fields, err := s.scan(ctx, "salvageRecords")
	if err != nil {
		return nil, err
	}
	remains := &salvage.Remains{Damage: s.state.damage()}
	if s.state.Fence != 0 {
		remains.Records = append(remains.Records, core.Record{Key: core.FenceKey, Value: s.state.Fence})
	}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if key == "format" || key == "header" || strings.HasPrefix(key, "deleted ") {
			continue
		}
		record, err := unpackRecord(key, fields[key])
		if err != nil {
			s.unreadable = append(s.unreadable, key)
			remains.Damage = append(remains.Damage, fmt.Sprintf("record %q is unreadable", key))
			continue
		}
		remains.Records = append(remains.Records, core.Record{Key: key, Value: record})
	}
	anyMayBeMissing := s.state.ID == "" || s.state.Records < s.state.WantRecords
	remains.Unknown = func(from, to string) bool {
		if i, _ := slices.BinarySearch(s.unreadable, from); i < len(s.unreadable) && s.unreadable[i] < to {
			return true
		}
		_, present := fields[from]
		return anyMayBeMissing && !(present && to == from+"\x00")
	}
	return remains, nil
}

func (s salvageState) damage() (list []string) {
	if !s.HasFormat {
		list = append(list, "the format is missing or unreadable")
	}
	if s.ID == "" {
		list = append(list, "the header is missing or unreadable")
	} else if s.Records != s.WantRecords {
		list = append(list, fmt.Sprintf("there are %d records, but the last commit left %d", s.Records, s.WantRecords))
	}
	if s.IndexChanged {
		list = append(list, "the index was changed or deleted")
	}
	return list
}

// unpackRecord decodes and validates a record from salvageRecords.
func unpackRecord(key, packed string) (any, error) {
	var value any
	if _, err := decodeResult(packed, nil, &value); err != nil {
		return nil, err
	}
	return core.Decode(key, func(p any) error {
		target := reflect.ValueOf(p).Elem()
		if reflect.TypeOf(value) != target.Type() {
			return errors.New("not a record of its table")
		}
		target.Set(reflect.ValueOf(value))
		return nil
	})
}

// Payload checks the size and syntax. Redis stores have no checksums.
func (s *salvageSource) Payload(ctx context.Context, p *core.Payload) ([]byte, error) {
	data, err := query[[]byte](ctx, s.store.r, "salvagePayload", p.Object)
	if int64(len(data)) != p.Size || !json.Valid(data) {
		s.altered[p.Object] = true
		return nil, err
	}
	return data, err
}

func (s *salvageSource) Leftovers(ctx context.Context, used []*core.Payload, found func(salvage.Lost) error) error {
	for _, key := range s.unreadable {
		data, err := query[[]byte](ctx, s.store.r, "salvageRecord", key)
		if err != nil {
			return err
		}
		if err := found(salvage.Lost{Kind: salvage.Object, Source: "records: " + key, Reason: "the record is unreadable", Data: data}); err != nil {
			return err
		}
	}
	names, err := s.scan(ctx, "salvagePayloads")
	if err != nil {
		return err
	}
	for _, p := range used {
		if !s.altered[p.Object] {
			delete(names, p.Object)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		data, err := query[[]byte](ctx, s.store.r, "salvagePayload", name)
		if err != nil {
			return err
		}
		lost := salvage.Lost{Kind: salvage.Payload, Source: "payloads: " + name, Data: data}
		if s.altered[name] || !json.Valid(data) {
			lost.Kind = salvage.Object
			lost.Reason = "the payload has the wrong size or is not JSON"
		}
		if err := found(lost); err != nil {
			return err
		}
	}
	return nil
}

func (s *salvageSource) Unchanged(ctx context.Context) error {
	now, err := query[salvageState](ctx, s.store.r, "salvageState")
	if err == nil && now != s.state {
		return salvage.ErrInUse
	}
	return err
}

func (s *salvageSource) Close() error { return s.store.Close() }
