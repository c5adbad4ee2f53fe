//go:build unix

package doctor

import (
	"fmt"
	"slices"
)

// placeTests inspects the directory and its filesystem without writing.
var placeTests = []test{
	{Check: Check{
		Name: "filesystem", Needed: true,
		Tried: "ask its type (statfs)",
		For:   "locks and syncs mean what they say only on some",
	}, run: (*exam).filesystem},
	{Check: Check{
		Name: "mount_options", Needed: false,
		Tried: "read them from /proc/self/mountinfo",
		For:   "a sync must reach the device, through its cache",
	}, run: (*exam).mountOptions},
	{Check: Check{
		Name: "free_space", Needed: true,
		Tried: "ask for it (statfs)",
		For:   "enqueue stops below the floor",
	}, run: (*exam).freeSpace},
	{Check: Check{
		Name: "owner", Needed: true,
		Tried: "ask whose the directory is, and who may write it",
		For:   "nobody else may put files into a store",
	}, run: (*exam).owner},
}

// kinds holds notes on particular filesystem types.
var kinds = []struct {
	types    []string
	severity Severity
	seen     string
}{
	{[]string{"tmpfs", "ramfs"}, Warning, "it is in memory: nothing in it survives a reboot"},
	{[]string{"fuse", "sdcardfs"}, Warning, "a program or a layer stands behind it, and a sync is what that makes of it; in Termux, stay below $HOME"},
	{[]string{"vfat", "exfat"}, Warning, "it has no journal: after a loss of power a file that was being replaced may be gone"},
}

func (e *exam) filesystem() finding {
	if e.spaceErr != nil {
		return refused(e.spaceErr)
	}
	if e.space.Network {
		return informational(e.space.Type + " is a network filesystem: a store refuses it").withSeverity(Unfit)
	}
	for _, k := range kinds {
		if slices.Contains(k.types, e.space.Type) {
			return informational(e.space.Type + ": " + k.seen).withSeverity(k.severity)
		}
	}
	return informational(e.space.Type)
}

func (e *exam) freeSpace() finding {
	switch {
	case e.spaceErr != nil:
		return notTried("the filesystem does not tell")
	case e.space.Free < e.Floor:
		return informational(fmt.Sprintf("%s are free, and the floor is %s: free some", bytesText(e.space.Free), bytesText(e.Floor))).withSeverity(Unfit)
	}
	return informational(fmt.Sprintf("%s are free, the floor is %s", bytesText(e.space.Free), bytesText(e.Floor)))
}

// owner applies the store's ownership rules to the directory. A parent
// directory only has to be writable, which the scratch check covers.
func (e *exam) owner() finding {
	if !e.report.Exists {
		return informational("a store's directory would be made in it, and be yours alone")
	}
	info, err := e.root.Info()
	if err != nil {
		return refused(err)
	}
	seen, weight := "yours, and nobody else writes it", Fit
	switch perm := info.Mode.Perm(); {
	case info.UID != e.UID:
		seen, weight = fmt.Sprintf("it belongs to user %d, and you are %d", info.UID, e.UID), Unfit
	case perm&0o022 != 0:
		seen, weight = fmt.Sprintf("its mode is %04o: others may write it", perm), Unfit
	}
	if weight == Unfit && e.AllowUnsafeRoot {
		seen, weight = seen+"; accepted, as was asked", Warning
	}
	return informational(seen).withSeverity(weight)
}
