//go:build unix

package doctor

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// A mountInfo is an entry of the mount table.
type mountInfo struct {
	Point   string   `json:"point"`
	Type    string   `json:"type"`
	Source  string   `json:"source"`
	Options []string `json:"options"` // mount options, then superblock options
}

var errNoMount = errors.New("the mount table has no options for this directory")

// Mount finds the mount that a directory is on.
func (m machine) Mount(dir string) (*mountInfo, error) {
	path, err := m.Resolve(dir)
	if err != nil {
		return nil, err
	}
	list, err := m.Mounts()
	if err != nil {
		return nil, err
	}
	return mountOf(list, path)
}

// mountOf returns the mount with the longest mount point that contains path.
// A later mount hides an earlier one at the same point. Device numbers are not
// used, because btrfs reports different ones to stat(2).
func mountOf(list []*mountinfo.Info, path string) (*mountInfo, error) {
	var found *mountinfo.Info
	parents := mountinfo.ParentsFilter(path)
	for _, m := range list {
		if skip, _ := parents(m); !skip && (found == nil || len(m.Mountpoint) >= len(found.Mountpoint)) {
			found = m
		}
	}
	// The BSDs list mounts without their options, which are what we need.
	if found == nil || found.Options == "" {
		return nil, errNoMount
	}
	m := &mountInfo{Point: found.Mountpoint, Type: found.FSType, Source: found.Source}
	for o := range strings.SplitSeq(found.Options+","+found.VFSOptions, ",") {
		if o != "" && !slices.Contains(m.Options, o) {
			m.Options = append(m.Options, o)
		}
	}
	return m, nil
}

// unsynced lists the mount options under which a power cut can lose synced
// data. See docs/internals/durability.md for sources.
var unsynced = []struct{ option, why string }{
	{"nobarrier", "fsync does not flush the device's cache, so a power cut can lose commits unless that cache is protected"},
	{"barrier=0", "fsync does not flush the device's cache, so a power cut can lose commits unless that cache is protected"},
	{"volatile", "fsync is disabled, so a system crash can lose the whole store"},
}

// Unsynced returns an option of m that makes fsync unreliable, and an
// explanation. Both are empty if there is none.
func (m *mountInfo) Unsynced() (option, why string) {
	for _, u := range unsynced {
		if slices.Contains(m.Options, u.option) {
			return u.option, u.why
		}
	}
	return "", ""
}

// onDevice reports whether m is backed by a block device.
func (m *mountInfo) onDevice() bool {
	return strings.HasPrefix(m.Source, "/dev/") && m.Source != "/dev/fuse"
}

func (e *checker) mountOptions() finding {
	m, err := e.Mount(e.report.CheckedDir)
	if err != nil {
		return skipped("cannot read the mount options: " + errorText(err))
	}
	if option, why := m.Unsynced(); option != "" {
		return informational(fmt.Sprintf("%s is mounted with %s: %s", m.Point, option, why)).withSeverity(severityWarning)
	}
	if slices.Contains(m.Options, "fsync_mode=nobarrier") { // see docs/internals/power-cuts.md
		return informational(m.Point + " is mounted with fsync_mode=nobarrier, which is common on Android. " +
			"The directory fsync in each commit still flushes the device's cache, " +
			"and emulated power cuts lost nothing, but a real device may differ").withSeverity(severityWarning)
	}
	if !m.onDevice() {
		return informational(fmt.Sprintf("%s is not mounted directly on a block device", m.Type))
	}
	return informational(fmt.Sprintf("no mount option of %s weakens fsync", m.Point))
}
