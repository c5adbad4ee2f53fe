//go:build linux

package fsguard

import "golang.org/x/sys/unix"

// openProbe avoids read access, because Android apps cannot read "/".
const openProbe = unix.O_PATH
