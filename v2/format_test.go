//go:build unix

package holdfast

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/crashtest"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
)

// withValidSum returns an edited state.json with its checksum corrected. It
// returns any other text unchanged.
func withValidSum(text string) string {
	end := strings.LastIndex(text, "\n"+`],"sum":`) + 1
	_, rest, ok := strings.Cut(text[end:], `,"end":`)
	if end == 0 || !ok {
		return text
	}
	sum := crc32.Checksum([]byte(text[:end]), crc32.MakeTable(crc32.Castagnoli))
	return fmt.Sprintf(`%s],"sum":%d,"end":%s`, text[:end], sum, rest)
}

// unlessNamed returns err unless it is a *CorruptError that names a file.
func unlessNamed(err error) error {
	if e, ok := errors.AsType[*CorruptError](err); ok && e.File != "" {
		return nil
	}
	return err
}

// checkStateDecoder is the fuzz oracle. A decoder must return a typed error, or
// a state that has a valid checksum, survives a round trip and is safe to read.
func checkStateDecoder(decode func([]byte, *index.Reader) (*disk.State, error), text []byte) error {
	empty, err := crashtest.NewDisk().Process().OpenRoot("/")
	if err != nil {
		return err
	}
	defer empty.Close()
	r := disk.NewIndexReader(func() fsguard.Dir { return empty })
	st, err := decode(text, r)
	if err != nil {
		return unlessNamed(err)
	}
	if withValidSum(string(text)) != string(text) {
		return errors.New("accepted a wrong checksum")
	}
	first, err := disk.EncodeState(nil, st)
	if err == nil {
		st, err = decode(first, r)
	}
	if err != nil {
		return fmt.Errorf("round trip: %w", err)
	}
	if again, err := disk.EncodeState(nil, st); err != nil || !bytes.Equal(again, first) {
		return fmt.Errorf("a round trip changed %s into %s, %v", first, again, err)
	}
	return unlessNamed(st.View((*core.Tx).Check))
}

func FuzzStoreFiles(f *testing.F) {
	files, d := exampleFiles(f), crashtest.NewDisk()
	crashScenario{setup: withClaims}.make(f, d)
	f.Add(d.ReadRaw(inCrash(disk.StateFile)))
	f.Add(files[disk.StateFile])
	f.Add(files[disk.FormatFile])
	f.Fuzz(func(t *testing.T, text []byte) {
		mustDo(t, checkStateDecoder(disk.DecodeState, text), checkStateDecoder(disk.DecodeState, []byte(withValidSum(string(text)))))
		store, err := disk.DecodeFormat(text)
		if unlessNamed(err) != nil || err == nil && !bytes.Equal(disk.EncodeFormat(store), text) {
			t.Errorf("decodeFormat: %v, %v", store, err)
		}
	})
}

func TestEveryByteOfTheStateIsChecked(t *testing.T) {
	good := exampleFiles(t)[disk.StateFile]
	for i := range good {
		flipped := bytes.Clone(good)
		flipped[i] ^= 1
		for _, bad := range [][]byte{flipped, good[:i]} {
			if _, err := disk.DecodeState(bad, nil); err == nil || unlessNamed(err) != nil {
				t.Fatalf("damage at byte %d: got %v, want a *CorruptError", i, err)
			}
		}
	}
}

// A valid checksum does not make a record acceptable.
func TestInvalidRecordsAreRefused(t *testing.T) {
	for name, edit := range map[string][2]string{
		"unsorted keys":            {`["fence"`, `["zzz"`},
		"delta out of range":       {`["fence",1`, `["fence",2`},
		"tombstone that creates":   {`-1,null`, `1,null`},
		"payload outside objects":  {`"payload":{"object":"`, `"payload":{"object":"../`},
		"manifest outside objects": {`"manifest":{"object":"`, `"manifest":{"object":"../`},
		"unknown field":            {`"attempts"`, `"wings":2,"attempts"`},
		"ready with a lease":       {`"state":"processing"`, `"state":"ready"`},
		"lease without an attempt": {`"attempts":1`, `"attempts":1,"uncounted":1`},
		"reaped without an expiry": {`"state":"processing"`, `"state":"ready","returned":"reaped"`},
	} {
		t.Run(name, func(t *testing.T) {
			dir, at := exampleStore(t)
			editFile(disk.StateFile, edit[0], edit[1])(t, at)
			s, err := Open(t.Context(), dir, nil)
			if err == nil {
				defer s.Close()
				err = errors.Join(second(s.Show(t.Context(), "mail", "ann")), second(s.Show(t.Context(), "mail", "bob")))
			}
			wantError(t, "show", err, ErrCorrupt, disk.StateFile)
		})
	}
}
