//go:build darwin

package fsguard

import "golang.org/x/sys/unix"

// renameNew needs macOS 10.12 and returns ENOTSUP on filesystems without
// RENAME_EXCL (rename(2)).
func renameNew(fromfd int, oldName string, tofd int, newName string) error {
	return unix.RenameatxNp(fromfd, oldName, tofd, newName, unix.RENAME_EXCL)
}
