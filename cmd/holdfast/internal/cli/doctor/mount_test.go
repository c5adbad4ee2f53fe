//go:build unix

package doctor

import (
	"errors"
	"slices"
	"testing"

	"github.com/moby/sys/mountinfo"
)

func TestMountOf(t *testing.T) {
	list := []*mountinfo.Info{
		{Mountpoint: "/", FSType: "ext4", Source: "/dev/sda1", Options: "rw,relatime", VFSOptions: "rw,errors=remount-ro"},
		{Mountpoint: "/data", FSType: "f2fs", Source: "/dev/block/dm-9", Options: "rw,nosuid", VFSOptions: "fsync_mode=nobarrier"},
		{Mountpoint: "/data/one", FSType: "tmpfs", Source: "none", Options: "rw"},
		{Mountpoint: "/data/one", FSType: "ext4", Source: "/dev/over", Options: "ro", VFSOptions: "rw"},
	}
	for path, want := range map[string]mountInfo{
		"/":                  {"/", "ext4", "/dev/sda1", []string{"rw", "relatime", "errors=remount-ro"}},
		"/database":          {"/", "ext4", "/dev/sda1", []string{"rw", "relatime", "errors=remount-ro"}},
		"/data":              {"/data", "f2fs", "/dev/block/dm-9", []string{"rw", "nosuid", "fsync_mode=nobarrier"}},
		"/data/data/x/files": {"/data", "f2fs", "/dev/block/dm-9", []string{"rw", "nosuid", "fsync_mode=nobarrier"}},
		"/data/one/z":        {"/data/one", "ext4", "/dev/over", []string{"ro", "rw"}}, // the later hides the earlier
	} {
		got, err := mountOf(list, path)
		if err != nil || got.Point != want.Point || got.Type != want.Type || got.Source != want.Source || !slices.Equal(got.Options, want.Options) {
			t.Errorf("%s: %+v, %v; want %+v", path, got, err, want)
		}
	}
	if got, err := mountOf(list[1:], "/home"); !errors.Is(err, errNoMount) {
		t.Errorf("no matching mount: got %+v, %v", got, err)
	}
}
