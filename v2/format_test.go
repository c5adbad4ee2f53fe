//go:build unix

package holdfast_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
	"example.com/holdfast/v2/internal/storetest"
)

// exampleStore writes the documented example to a new directory.
func exampleStore(t *testing.T) (dir string, at func(...string) string) {
	dir, at = storetest.CopyOf(t, t.TempDir())
	for name, data := range disktest.ExampleFiles(t, "..") {
		mustDo(t, os.MkdirAll(filepath.Dir(at(name)), 0o700), os.WriteFile(at(name), data, 0o600))
	}
	mustDo(t, os.Mkdir(at(disk.HoldersDir), 0o700), os.WriteFile(at(disk.LockFile), []byte(disk.BlankRecord), 0o600))
	return dir, at
}

func TestDocumentedExample(t *testing.T) {
	dir, _ := exampleStore(t)
	storetest.MustVerify(t, dir)
	s, err := holdfast.Open(t.Context(), dir, nil)
	mustDo(t, err)
	defer s.Close()
	for id, want := range map[string]queue.State{"ann": queue.Processing, "bob": queue.Ready} {
		got, err := s.Show(t.Context(), queue.Ref{Queue: "mail", ID: id})
		if err != nil || got.State != want || !bytes.Equal(got.Payload, small(id).Payload) {
			t.Errorf("%s: got %+v, %v; want it %s", id, got, err, want)
		}
	}
	files := disktest.ExampleFiles(t, "..")
	st, err := disk.DecodeState(files[disk.StateFile], nil)
	mustDo(t, err)
	if got, err := disk.EncodeState(nil, st); err != nil || !bytes.Equal(got, files[disk.StateFile]) {
		t.Errorf("the state encodes as %s, %v", got, err)
	}
	if got := disk.EncodeOwner(sampleOwner()); !bytes.Equal(bytes.TrimSpace(got), bytes.TrimSpace(files[disk.LockFile])) {
		t.Errorf("the owner record encodes as %s", got)
	}
}

func sampleOwner() holdfast.Owner {
	return holdfast.Owner{
		Token: storetest.NamedToken("owner").String(), PID: 4711, Host: "phone", Boot: "6f1c2a34-0d1e-4c55-9a77-2d1b8f0e9c11",
		Since: time.Date(2026, 1, 2, 3, 4, 5, 678e6, time.UTC),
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
			storetest.EditFile(disk.StateFile, edit[0], edit[1])(t, at)
			s, err := holdfast.Open(t.Context(), dir, nil)
			if err == nil {
				defer s.Close()
				err = errors.Join(second(s.Show(t.Context(), queue.Ref{Queue: "mail", ID: "ann"})), second(s.Show(t.Context(), queue.Ref{Queue: "mail", ID: "bob"})))
			}
			storetest.WantError(t, "show", err, queue.ErrCorrupt, disk.StateFile)
		})
	}
}
