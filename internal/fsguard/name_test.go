//go:build unix

package fsguard

import (
	"testing"
)

func TestCheckName(t *testing.T) {
	for _, name := range []string{"a", ".a", "..a", "...", "a.b", "ä", " ", "-", `a\b`} {
		if err := CheckName(name); err != nil {
			t.Errorf("CheckName(%q): got %v, want nil", name, err)
		}
	}
	for _, name := range badNames {
		if err := CheckName(name); err != ErrName {
			t.Errorf("CheckName(%q): got %v, want ErrName", name, err)
		}
	}
}

// The directory is closed, so ErrName proves that no system call came first.
func TestBadNamesAreRefusedEverywhere(t *testing.T) { each(t, testBadNamesAreRefusedEverywhere) }

func testBadNamesAreRefusedEverywhere(t *testing.T, fsys FS) {
	d, _ := tempDir(t, fsys)
	mustCreate(t, d, "good", "x")
	ok(t, d.Close())
	calls := []struct {
		op   Op
		call func(name string) error
	}{
		{OpLstat, func(n string) error { _, err := d.Lstat(n); return err }},
		{OpOpenDir, func(n string) error {
			if n == "." { // valid for this method
				return &Error{OpOpenDir, n, ErrName}
			}
			_, err := d.OpenDir(n)
			return err
		}},
		{OpMkdir, d.Mkdir},
		{OpCreate, func(n string) error { _, err := d.Create(n); return err }},
		{OpOpen, func(n string) error { _, err := d.Open(n); return err }},
		{OpOpen, func(n string) error { _, err := d.OpenWrite(n); return err }},
		{OpWriteFile, func(n string) error { return d.WriteFile(n, nil) }},
		{OpRename, func(n string) error { return d.Rename(n, "good") }},
		{OpRename, func(n string) error { return d.Rename("good", n) }},
		{OpMove, func(n string) error { return d.Move(n, d, "good") }},
		{OpMove, func(n string) error { return d.Move("good", d, n) }},
		{OpMoveNew, func(n string) error { return d.MoveNew(n, d, "good") }},
		{OpMoveNew, func(n string) error { return d.MoveNew("good", d, n) }},
		{OpLink, func(n string) error { return d.Link(n, d, "good") }},
		{OpLink, func(n string) error { return d.Link("good", d, n) }},
		{OpRemove, d.Remove},
		{OpRemoveDir, d.RemoveDir},
	}
	for _, c := range calls {
		for _, name := range badNames {
			wantErr(t, c.call(name), c.op, ErrName)
		}
	}
}
