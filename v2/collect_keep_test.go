//go:build unix

package holdfast

import (
	"errors"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/v2/internal/disk"
)

// Collect keeps and reports foreign entries, and still deletes the garbage.
func TestCollectKeeps(t *testing.T) {
	tok := disk.Token{7}.String()
	for _, c := range []struct {
		name   string
		create func(d *simfs.Disk, objects string)
		reason string
		entry  string
		fails  error
	}{
		{"name", func(d *simfs.Disk, in string) { d.WriteRaw(in+"/notes.txt", nil) }, KeptName, "notes.txt", nil},
		{"upper-case name", func(d *simfs.Disk, in string) { d.MkdirAll(in + "/" + strings.ToUpper(tok)) }, KeptName, strings.ToUpper(tok), nil},
		{"a file", func(d *simfs.Disk, in string) { d.WriteRaw(in+"/"+tok, nil) }, KeptKind, tok, nil},
		{"a symlink", func(d *simfs.Disk, in string) {
			d.MkdirAll("/data/other")
			d.WriteRaw("/data/other/"+disk.PayloadFile, []byte("precious"))
			d.Symlink("/data/other", in+"/"+tok)
		}, KeptKind, tok, nil},
		{"a payload that is a symlink", func(d *simfs.Disk, in string) {
			d.MkdirAll(in + "/" + tok)
			d.Symlink("/data/other", in+"/"+tok+"/"+disk.PayloadFile)
		}, KeptKind, tok + "/" + disk.PayloadFile, nil},
		{"a payload that is a directory", func(d *simfs.Disk, in string) { d.MkdirAll(in + "/" + tok + "/" + disk.PayloadFile) }, KeptKind, tok + "/" + disk.PayloadFile, nil},
		{"a payload with a second link", func(d *simfs.Disk, in string) {
			d.MkdirAll(in + "/" + tok)
			d.WriteRaw(in+"/"+tok+"/"+disk.PayloadFile, []byte("1"))
			d.HardLink(in+"/"+tok+"/"+disk.PayloadFile, "/data/backup")
		}, KeptKind, tok + "/" + disk.PayloadFile, nil},
		{"more than an object", func(d *simfs.Disk, in string) {
			d.MkdirAll(in + "/" + tok)
			d.WriteRaw(in+"/"+tok+"/"+disk.PayloadFile, []byte("1"))
			d.WriteRaw(in+"/"+tok+"/payload.json~", []byte("1"))
		}, KeptKind, tok + "/payload.json~", nil},
		{"unreadable", func(d *simfs.Disk, in string) {
			d.MkdirAll(in + "/" + tok)
			d.Chmod(in+"/"+tok, 0)
		}, KeptUnreadable, tok, unix.EACCES},
		{"unremovable", func(d *simfs.Disk, in string) {
			d.MkdirAll(in + "/" + tok)
			d.WriteRaw(in+"/"+tok+"/"+disk.PayloadFile, []byte("1"))
			d.Chmod(in+"/"+tok, 0o500)
		}, KeptRefused, tok, unix.EACCES},
		{"a temp that is a symlink", func(d *simfs.Disk, in string) { d.Symlink(in, in+"/../"+disk.StateTemp(disk.Token{5})) }, KeptTemp, "../" + disk.StateTemp(disk.Token{5}), nil},
		{"a temp that is a directory", func(d *simfs.Disk, in string) { d.MkdirAll(inCrash(disk.StateTemp(disk.Token{5}))) }, KeptTemp, "../" + disk.StateTemp(disk.Token{5}), nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, s, _ := simFixture(t, withGarbage)
			c.create(d, inCrash(disk.ObjectsDir))
			r, err := s.Collect(t.Context(), CollectOptions{StepEntries: 3})
			if !errors.Is(err, c.fails) || !r.Done || r.Objects != garbage || r.Temps != 1 {
				t.Errorf("collect: %+v, %v; want the others gone, and %v", r, err, c.fails)
			}
			if len(r.Kept) != 1 || r.kept(c.reason) != 1 || !strings.Contains(disk.ObjectsDir+"/"+c.entry+" "+strings.TrimPrefix(c.entry, "../"), r.Kept[0].First) || (r.Kept[0].Error != "") != (c.fails != nil) {
				t.Errorf("kept %+v, want one %q", r.Kept, c.reason)
			}
			d.Chmod(inCrash(disk.ObjectsDir), 0o700)
			if !d.Exists(inCrash(disk.ObjectsDir + "/" + c.entry)) {
				t.Error("the entry was deleted")
			}
			if c.name == "a symlink" && string(d.ReadRaw("/data/other/"+disk.PayloadFile)) != "precious" {
				t.Error("the link's target changed")
			}
		})
	}
}

// Collect stops at an error that would affect every entry.
func TestCollectStopsAtPersistentError(t *testing.T) {
	for _, c := range []struct {
		errno       unix.Errno
		occurrences int
	}{{unix.EROFS, 1}, {unix.EMFILE, 1}, {unix.EIO, garbage}} {
		_, s, w := simFixture(t, withGarbage)
		w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool { return op == fsguard.OpRemoveDir }, c.errno, 0))
		r, err := s.Collect(t.Context(), CollectOptions{})
		if n := r.kept(KeptRefused); !errors.Is(err, c.errno) || n != int64(c.occurrences) || r.Done != (c.occurrences > 1) {
			t.Errorf("%v: %+v, %v; want the error %d times", c.errno, r, err, c.occurrences)
		}
		w.Arm(faultfs.Plan{})
		if r, err := s.Collect(t.Context(), CollectOptions{}); err != nil || r.Objects != garbage {
			t.Errorf("after %v: %+v, %v", c.errno, r, err)
		}
		mustBeClean(t, s, 0, 0)
	}
}
