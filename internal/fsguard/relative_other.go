//go:build unix && !linux

package fsguard

import "golang.org/x/sys/unix"

const openProbe = unix.O_RDONLY
