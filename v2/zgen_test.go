//go:build unix

package holdfast

import (
	"os"
	"testing"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
)

func TestZGen(t *testing.T) {
	c := alwaysCompact
	c.SegmentBytes, c.BlockBytes = 280, 40
	s, dir := newTestStore(t, &Options{index: c, clock: fixedGolden{}})
	mustEnqueue(t, s, "mail", small("ann"), small("bob"))
	s.opts.index = index.DefaultConfig
	mustClaim(t, s, "mail", queue.ClaimOptions{WithoutHolder: true})
	mustDo(t, os.CopyFS("/dev/shm/cr_ex", os.DirFS(dir+"/"+disk.NamespaceDir)))
}
