package gc

import (
	"strings"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
)

// plan is the work that a snapshot calls for.
type plan struct {
	garbage  []garbage
	removals []string // queue names
	repack   []*payloadObject
	compact  bool
	lowSpace bool
}

// payloadObject is an object that holds live payloads.
type payloadObject struct {
	name string
	usage
	messages int    // a message with a checkpoint in this object may count twice
	live     int64  // bytes of those messages' payloads
	queue    string // of one of the messages
	seq      uint64
	records  []string // keys of the messages; set only for repacking
}

// mark makes a plan and measures the store. It fails if any segment is
// unreadable, because that segment could refer to any object.
func (c *collector) mark(s Snapshot) (err error) {
	if errs := s.Tree.Check(); errs != nil {
		return errs[0]
	}
	c.segments, err = s.Tree.Objects()
	if err != nil {
		return err
	}
	c.plan = plan{lowSpace: s.LowSpace}
	indexGain, err := c.planCompaction(s.Tree)
	if err != nil {
		return err
	}
	return (&core.Tx{Tables: s.Tree}).View(func(tx *core.Tx) error {
		c.plan.removals = tx.Removing()
		payloads := map[string]*payloadObject{}
		for m := range tx.Messages {
			for p := range m.Payloads {
				o := payloads[p.Object]
				if o == nil {
					// Clone the name: it points into a cached block.
					o = &payloadObject{name: p.Object, queue: strings.Clone(m.Queue), seq: m.Seq}
					payloads[o.name] = o
				}
				o.messages++
				o.live += p.Size
			}
		}
		c.classify(s, payloads)
		gain := min(indexGain+c.planRepack(tx, payloads), c.report.LiveBytes)
		c.report.LiveBytes -= gain
		c.report.ReclaimableBytes += gain
		return nil
	})
}

// classify lists the garbage and adds up the allocated space. An entry that
// cannot be measured counts as empty; sweep or Verify reports it.
func (c *collector) classify(s Snapshot, payloads map[string]*payloadObject) {
	r := c.report
	r.LiveBytes = 0
	r.ReclaimableBytes = 0
	r.ReserveBytes = 0
	r.LiveObjects = 0
	r.Examined = 0
	addGarbage := func(g garbage) {
		c.plan.garbage = append(c.plan.garbage, g)
		r.ReclaimableBytes += g.allocated
	}
	for _, name := range s.Names {
		switch info, _ := s.Dir.Lstat(name); { // an error only lowers the reported sizes
		case c.IsTemp(name):
			addGarbage(garbage{name: name, temp: true, allocated: info.Allocated})
		case c.IsReserve(name):
			r.ReserveBytes += info.Allocated
		default:
			r.LiveBytes += info.Allocated
		}
	}
	for _, name := range s.ObjectNames {
		if !c.IsObject(name) {
			_ = c.keep(filestore.KeptName, c.objectPath(name), nil) // fails only if given an error
			r.Examined++
			continue
		}
		dir, _, u, err := c.openObject(s.Objects, name)
		if err == nil {
			_ = dir.Close() // read-only
		}
		if o := payloads[name]; o != nil {
			o.usage = u
		} else if _, ok := c.segments[name]; !ok {
			addGarbage(garbage{name: name, allocated: u.allocated})
			continue
		}
		r.LiveBytes += u.allocated
		r.LiveObjects++
		r.Examined++
	}
	r.Total = r.Examined + int64(len(c.plan.garbage))
}

// minGain returns the fewest bytes that justify a commit.
func (c *collector) minGain() int64 {
	if c.plan.lowSpace {
		return 2 * int64(c.Index.BufferBytes)
	}
	return int64(c.Index.SegmentBytes)
}
