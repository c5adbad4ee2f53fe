//go:build linux

package fsguard

import "golang.org/x/sys/unix"

// renameNew needs Linux 3.15 and returns EINVAL on filesystems without
// RENAME_NOREPLACE (rename(2)).
func renameNew(fromfd int, oldName string, tofd int, newName string) error {
	return unix.Renameat2(fromfd, oldName, tofd, newName, unix.RENAME_NOREPLACE)
}
