//go:build unix

package doctor

import (
	"fmt"
	"slices"
)

// filesystemTests inspects the directory and its filesystem without writing.
var filesystemTests = []test{
	{checkResult: checkResult{
		Name: "filesystem", Required: true,
		Description: "read the filesystem type",
		Purpose:     "reliable locks and fsync",
	}, run: (*checker).filesystem},
	{checkResult: checkResult{
		Name: "mount_options", Required: false,
		Description: "read the mount options",
		Purpose:     "commits that survive a power cut",
		Remedy:      "remount without that option, or test this device with --power-test",
	}, run: (*checker).mountOptions},
	{checkResult: checkResult{
		Name: "free_space", Required: true,
		Description: "read the free disk space",
		Purpose:     "accepting new messages",
		Remedy:      freeSpaceRemedy,
	}, run: (*checker).freeSpace},
	{checkResult: checkResult{
		Name: "owner", Required: true,
		Description: "read the directory's owner and mode",
		Purpose:     "keeping other users out of the store",
		Remedy:      "use a directory that you own and that only you can write to; or add --allow-unsafe-root if you trust all who can write there",
	}, run: (*checker).owner},
}

// kinds holds notes on particular filesystem types.
var kinds = []struct {
	types    []string
	severity checkSeverity
	detail   string
}{
	{[]string{"tmpfs", "ramfs"}, severityWarning, "files are kept in memory and lost at reboot"},
	{[]string{"fuse", "sdcardfs"}, severityWarning, "fsync may not reach the disk through this layer"},
	{[]string{"vfat", "exfat"}, severityWarning, "there is no journal, so a power cut can destroy the store"},
}

func (e *checker) filesystem() finding {
	if e.spaceErr != nil {
		return failed(e.spaceErr)
	}
	if e.space.Network {
		return informational(e.space.Type + " is a network filesystem, which is not supported").withSeverity(severityFail)
	}
	for _, k := range kinds {
		if slices.Contains(k.types, e.space.Type) {
			return informational(e.space.Type + ": " + k.detail).withSeverity(k.severity)
		}
	}
	return informational(e.space.Type)
}

func (e *checker) freeSpace() finding {
	switch {
	case e.spaceErr != nil:
		return skipped("the filesystem does not report free space")
	case e.space.Free < e.MinFree:
		return informational(fmt.Sprintf("only %s free, %s required", bytesText(e.space.Free), bytesText(e.MinFree))).withSeverity(severityFail)
	}
	return informational(fmt.Sprintf("%s free, %s required", bytesText(e.space.Free), bytesText(e.MinFree)))
}

// owner applies the store's ownership rules to the directory. A parent
// directory only has to be writable, which the scratch check covers.
func (e *checker) owner() finding {
	if !e.report.Exists {
		return informational("the directory does not exist yet")
	}
	info, err := e.root.Info()
	if err != nil {
		return failed(err)
	}
	detail := "only you can write to the directory"
	severity := severityOK
	switch perm := info.Mode.Perm(); {
	case info.UID != e.UID:
		detail = fmt.Sprintf("the directory is owned by user %d, but you are user %d", info.UID, e.UID)
		severity = severityFail
	case perm&0o022 != 0:
		detail = fmt.Sprintf("the directory is writable by other users (mode %04o)", perm)
		severity = severityFail
	}
	if severity == severityFail && e.AllowUnsafeRoot {
		detail += "; allowed by --allow-unsafe-root"
		severity = severityWarning
	}
	return informational(detail).withSeverity(severity)
}
