//go:build unix

package simfs

import (
	"io/fs"
	"math"
	"os"
	"sync"
	"syscall"

	"example.com/holdfast/internal/fsguard"
)

// device is the device number of every simulated disk and image.
const device = 0x5d

// rootNumber is the inode number of the root directory.
const rootNumber = 2

// A Disk is an in-memory filesystem that tracks which changes are durable. A
// Disk and its processes are safe for concurrent use.
type Disk struct {
	mu   sync.Mutex
	wake *sync.Cond // a lock was released or a process killed

	root       *inode
	lastSerial uint64
	numbers    map[uint64]bool // inode numbers in use
	clock      int64           // ctime: one step per change
	used       uint64          // bytes of all files
	procs      map[*Process]bool
	waiting    int // blocked Lock calls
	conf       conf

	linked []*inode // clones with dependencies only: directories with pending operations

	desc    string
	explain func() string // desc and lossReport are set only on images
}

// conf holds the settings, which images and clones inherit.
type conf struct {
	space         fsguard.Space // Free is not used
	capacity      uint64
	readOnly      bool
	lockErr       error
	dirErr        error // of every directory sync
	zeroSizes     bool
	syncRetryable bool
	uid           uint32

	linkErr, moveNewErr error
	linksAreSymlinks    bool
}

// NewDisk returns an empty disk with unlimited space, owned by the current
// user.
func NewDisk() *Disk {
	uid := uint32(os.Geteuid())
	d := blank(conf{space: fsguard.Space{Type: "ext4"}, capacity: math.MaxInt64, uid: uid})
	d.root = d.newInode(fs.ModeDir|0o700, uid)
	d.root.links = 1
	return d
}

func blank(c conf) *Disk {
	d := &Disk{numbers: map[uint64]bool{}, procs: map[*Process]bool{}, conf: c}
	d.wake = sync.NewCond(&d.mu)
	return d
}

// newInode allocates an unlinked inode. The caller holds d.mu.
func (d *Disk) newInode(mode fs.FileMode, uid uint32) *inode {
	d.lastSerial++
	n := &inode{serial: d.lastSerial, num: d.freeNumber(), mode: mode, uid: uid, locks: map[*desc]fsguard.LockMode{}}
	d.numbers[n.num] = true
	if mode.IsDir() {
		n.names = map[string]*inode{}
		n.baseNames = map[string]*inode{}
	}
	d.touch(n)
	return n
}

func (d *Disk) freeNumber() uint64 {
	num := uint64(rootNumber)
	for d.numbers[num] {
		num++
	}
	return num
}

// touch updates the ctime of n.
func (d *Disk) touch(n *inode) {
	d.clock++
	n.ctime = d.clock
}

// release frees the inode number and space of n if it is unlinked and closed.
func (d *Disk) release(n *inode) {
	if n.links == 0 && n.opens == 0 && d.numbers[n.num] {
		delete(d.numbers, n.num)
		d.used -= uint64(len(n.data))
	}
}

func (d *Disk) freeBytes() uint64 {
	if d.used >= d.conf.capacity {
		return 0
	}
	return d.conf.capacity - d.used
}

// attach links n into dir and logs the operation as kind.
func (d *Disk) attach(dir *inode, name string, n *inode, kind fsguard.Op, f syncState) {
	n.links++
	dir.change(&nameOp{kind: kind, name: name, node: n, syncState: f})
	d.touch(n)
	d.touch(dir)
}

// detach removes a name from dir.
func (d *Disk) detach(dir *inode, name string, kind fsguard.Op, f syncState) {
	n := dir.names[name]
	n.links--
	o := &nameOp{kind: kind, name: name, node: n, syncState: f}
	dir.change(o.emptied(n, name))
	d.touch(n)
	d.touch(dir)
	d.release(n)
}

// move renames, within one directory or to another, and releases what it replaced.
func (d *Disk) move(dir *inode, from string, toDir *inode, to string, f syncState) {
	n := dir.names[from]
	replaced := toDir.names[to]
	if n == replaced {
		return // a no-op for links to the same file (rename(2))
	}
	if replaced != nil {
		replaced.links--
		d.touch(replaced)
	}
	if dir == toDir {
		o := &nameOp{kind: fsguard.OpRename, name: from, to: to, node: n, syncState: f}
		dir.change(o.emptied(replaced, to))
	} else {
		arrive := &nameOp{kind: opArrive, name: to, node: n, syncState: f}
		path := d.pathTo(toDir)
		toDir.change(arrive)
		dir.change(&nameOp{
			kind: opLeave, name: from, node: n, syncState: f,
			deps: []*nameOp{arrive}, pathDeps: path, guard: from,
		})
		d.touch(toDir)
	}
	d.touch(n)
	d.touch(dir)
	if replaced != nil {
		d.release(replaced)
	}
}

// grow writes as much of data as fits and returns the byte count.
func (d *Disk) grow(n *inode, off int, data []byte, f syncState) (int, error) {
	more := off + len(data) - len(n.data)
	if more > 0 && uint64(more) > d.freeBytes() {
		fits := len(n.data) + int(d.freeBytes()) - off
		if fits <= 0 {
			return 0, syscall.ENOSPC
		}
		written, _ := d.grow(n, off, data[:fits], f) // cannot fail
		return written, syscall.ENOSPC
	}
	if len(data) == 0 {
		return 0, nil
	}
	d.used += uint64(max(more, 0))
	n.put(off, data, f)
	d.touch(n)
	return len(data), nil
}

// Settle simulates a clean shutdown: it kills all processes and makes every
// change durable.
func (d *Disk) Settle() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for p := range d.procs {
		p.kill()
	}
	for _, n := range d.reachable() {
		n.settle()
	}
}
