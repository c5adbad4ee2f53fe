package gc

import (
	"context"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/v2/internal/index"
)

// planCompaction decides whether to compact, and returns the expected gain in
// bytes. Normally a fifth of the index must be obsolete. On a full disk other
// commits cannot flush, so a large write buffer is reason enough.
func (c *collector) planCompaction(tree *index.Tree) (gain int64, err error) {
	buffer, obsolete, err := tree.Usage()
	c.plan.compact = obsolete >= max(c.minGain(), tree.Stored().Bytes/5) ||
		c.plan.lowSpace && buffer+obsolete >= c.minGain()
	if !c.plan.compact {
		return 0, err
	}
	return obsolete, err
}

// compact flushes the write buffer and merges every level into the last one, if
// the plan says so.
func (c *collector) compact(ctx context.Context) error {
	if !c.plan.compact {
		return nil
	}
	// Other writers may refill a level as fast as it is emptied, so limit the
	// steps per level. An undisturbed compaction needs at most one step for
	// each segment of the two levels.
	level := 0
	steps := 0
	limit := 0
	for flush := true; ; flush = false {
		depth, err := c.compactStep(ctx, flush, level)
		if err != nil || depth < 0 {
			return err
		}
		c.report.Compactions++
		if err := c.afterCommit(ctx, nil); err != nil {
			return err
		}
		if flush {
			limit = 4 * len(c.segments)
		}
		steps++
		if depth > level {
			level = depth
			steps = 0
		} else if steps > limit {
			level++
			steps = 0
		}
	}
}

// compactStep commits one call of Tree.Compact. If that does not fit, it tries
// a step that needs fewer blocks, and then one that needs fewer inodes.
func (c *collector) compactStep(ctx context.Context, flush bool, level int) (depth int, err error) {
	usual := c.Index
	fewBlocks := c.Index
	fewInodes := c.Index
	if c.plan.lowSpace {
		usual.StepSegments = min(usual.StepSegments, 3)
	}
	fewBlocks.StepSegments = 1
	fewInodes.StepSegments = 1
	fewInodes.SegmentBytes = 16 * c.Index.SegmentBytes
	for _, cfg := range []index.Config{usual, fewBlocks, fewInodes} {
		// Compaction changes no record, so no space limit applies to it.
		err = c.store.Commit(ctx, core.Read, func(s *Step) (err error) {
			s.Segments, depth, err = s.Tree.Compact(cfg, s.NewName, flush, level)
			s.Compacted = err == nil && depth >= 0
			return err
		})
		if !isFull(err) {
			break
		}
	}
	return depth, err
}
