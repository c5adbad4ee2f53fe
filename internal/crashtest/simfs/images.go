//go:build unix

package simfs

import (
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
)

// Images yields the distinct states in which power loss could leave the disk at
// the time of the call. Each is fully durable and has no processes.
//
// If there are more than limit, it yields a sample determined by seed. The
// sample always includes losing everything, losing nothing, each single loss,
// each single survival and each torn write, even if that exceeds limit. Random
// images fill the remainder.
func (d *Disk) Images(limit int, seed uint64) iter.Seq[*Disk] {
	d = d.Clone()
	return func(yield func(*Disk) bool) {
		losses := d.sample(limit, seed)
		if d.count(limit) <= limit {
			losses = d.everyLoss()
		}
		for l := range losses {
			if !yield(d.after(l)) {
				return
			}
		}
	}
}

// CountImages returns the number of images that Images yields and whether they
// are exhaustive.
func (d *Disk) CountImages(limit int, seed uint64) (count int, exhaustive bool) {
	d = d.Clone()
	count = d.count(limit)
	if count <= limit {
		return count, true
	}
	count = 0
	for range d.sample(limit, seed) {
		count++
	}
	return count, false
}

// count counts the possible images, but stops past limit.
func (d *Disk) count(limit int) (count int) {
	for l := range d.everyLoss() {
		count++
		if l == nil || count > limit {
			return limit + 1
		}
	}
	return count
}

// everyLoss yields each loss with a distinct image, visiting parents first to
// skip unreachable inodes. It yields nil and stops if there are too many.
func (d *Disk) everyLoss() iter.Seq[loss] {
	return func(yield func(loss) bool) {
		x := expander{l: loss{}, listed: map[*inode][]string{}, yield: yield}
		if d.linked != nil {
			x.expandLinked(d)
			return
		}
		x.expand([]*inode{d.root}, 0)
	}
}

// An expander walks every combination of choices.
type expander struct {
	l      loss // the choices made so far
	listed map[*inode][]string
	yield  func(loss) bool
}

// expand enumerates the choices for queue[at:].
func (x *expander) expand(queue []*inode, at int) bool {
	if at == len(queue) {
		return x.yield(maps.Clone(x.l))
	}
	n := queue[at]
	choices, ok := x.listed[n]
	if !ok {
		choices, ok = n.choices()
		if !ok {
			x.yield(nil)
			return false
		}
		x.listed[n] = choices
	}
	for _, c := range choices {
		if c != "" {
			x.l[n.serial] = c
		}
		if !x.expand(withChildren(queue, n, c), at+1) {
			return false
		}
	}
	delete(x.l, n.serial)
	return true
}

// withChildren appends the subdirectories and unsynced files of n under choice.
func withChildren(queue []*inode, n *inode, choice string) []*inode {
	if !n.mode.IsDir() {
		return queue
	}
	out := slices.Clip(queue)
	names := n.namesUnder(choice, nil)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		child := names[name]
		if (child.mode.IsDir() || child.uncertain() > 0) && !slices.Contains(out, child) {
			out = append(out, child)
		}
	}
	return out
}

// reduce restricts l to reachable inodes and returns a key for deduplication.
func (d *Disk) reduce(l loss) (out loss, key string) {
	if d.linked != nil {
		return d.reduceLinked(l)
	}
	out = loss{}
	queue := []*inode{d.root}
	for at := 0; at < len(queue); at++ {
		n := queue[at]
		if n.uncertain() > 0 {
			out[n.serial] = l[n.serial]
		}
		queue = withChildren(queue, n, l[n.serial])
	}
	return out, out.String()
}

// sample yields the sample described at Images.
func (d *Disk) sample(limit int, seed uint64) iter.Seq[loss] {
	return func(yield func(loss) bool) {
		var unsynced []*inode
		for _, n := range d.reachable() {
			if n.uncertain() > 0 {
				unsynced = append(unsynced, n)
			}
		}
		emitted := map[string]bool{}
		emit := func(l loss) bool {
			l, key := d.reduce(l)
			if emitted[key] {
				return true
			}
			emitted[key] = true
			return yield(l)
		}
		for l := range special(unsynced) {
			if !emit(l) {
				return
			}
		}
		r := rand.New(rand.NewPCG(seed, 0))
		// Give up after 100 consecutive duplicates.
		for try, last := 0, 0; len(emitted) < limit && try < last+100; try++ {
			l := loss{}
			p := []float64{0.2, 0.5, 0.8, 0.95}[try%4]
			for _, n := range unsynced {
				l[n.serial] = n.anyChoice(r, p)
			}
			before := len(emitted)
			if !emit(l) {
				return
			}
			if len(emitted) > before {
				last = try
			}
		}
	}
}

// special yields the losses included in every sample.
func special(unsynced []*inode) iter.Seq[loss] {
	all := func(survive bool) loss {
		l := loss{}
		for _, n := range unsynced {
			l[n.serial] = n.whole(survive)
		}
		return l
	}
	return func(yield func(loss) bool) {
		if !yield(all(false)) || !yield(all(true)) {
			return
		}
		for _, n := range unsynced {
			for _, survive := range []bool{true, false} { // outcome of all other changes
				for _, c := range n.alone(!survive) {
					l := all(survive)
					l[n.serial] = c
					if !yield(l) {
						return
					}
				}
			}
		}
	}
}

// whole is the choice that keeps or loses all of n.
func (n *inode) whole(survive bool) string {
	c := "l"
	if survive {
		c = "f"
	}
	if n.mode.IsDir() {
		c = ""
		for range n.uncertain() {
			c += map[bool]string{true: "1", false: "0"}[survive]
		}
	}
	return c
}

// alone lists the choices in which only one change survives, or only one is
// lost.
func (n *inode) alone(survive bool) []string {
	if !n.mode.IsDir() {
		list := []string{n.whole(survive)}
		if !survive {
			list = append(list, n.tornWrites()...)
		}
		return list
	}
	var list []string
	for i := range n.uncertain() {
		c := []byte(n.whole(!survive))
		c[i] ^= '0' ^ '1'
		list = append(list, string(c))
	}
	return list
}

// RandomImages returns up to n random power-loss images of an idle disk. If
// n > 1, the first has lost everything that was not durable.
func (d *Disk) RandomImages(n int, rng *rand.Rand) (images []*Disk) {
	const among = 64
	losses := d.sample(among, rng.Uint64())
	if d.count(among) <= among {
		losses = d.everyLoss()
	}
	first := 1 // lowest index that sampling may replace
	if n == 1 {
		first = rng.IntN(2)
	}
	var out []loss
	seen := 0
	for l := range losses {
		seen++
		if len(out) < n {
			out = append(out, l)
		} else if at := rng.IntN(seen); at >= first && at < n {
			out[at] = l
		}
	}
	for _, l := range out {
		images = append(images, d.Clone().after(l))
	}
	return images
}
