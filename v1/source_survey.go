//go:build unix

package holdfast

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/internal/fsguard"
)

// An EntryState is the state that an entry's file name encodes.
type EntryState int

const (
	EntryPending EntryState = iota // ID.json
	EntryClaimed                   // ID.processing
	EntryFailed                    // ID.json in the failed directory
)

func (x EntryState) String() string {
	switch x {
	case EntryPending:
		return "pending"
	case EntryClaimed:
		return "claimed"
	case EntryFailed:
		return "failed"
	}
	return fmt.Sprintf("EntryState(%d)", int(x))
}

// An Entry describes one entry file.
type Entry struct {
	ID       string
	State    EntryState
	File     string // name in the queue directory, or full path if failed
	Dev, Ino uint64
	Size     int64
	Modified time.Time // when the content was written
	Links    uint64    // above 1 after an interrupted transition or an external link
	Plain    bool      // whether it is a regular file
}

// A Record is a retirement that was not finished.
type Record struct {
	ID   string // empty if the record's name is invalid
	File string
	Why  string // why the record is ambiguous; empty if Recover can finish it
}

// A Survey lists the contents of both directories. It is consistent only if no
// program is changing them.
type Survey struct {
	Entries   []Entry // claimed, pending, then failed; each by mtime and ID
	Locks     []HeldLock
	Records   []Record
	Delivered []string // markers left by interrupted acks
	Temps     []string // temporary files
	Strays    []string // unknown names, and pending names that are not regular files

	// Queue reports whether the queue directory has protocol files, such as
	// claims or locks. Misplaced lists such files in the failed directory.
	Queue     bool
	Misplaced []string
}

// queueName reports whether name is specific to the queue protocol, unlike an
// ordinary JSON file.
func queueName(name string) bool {
	_, claimed := cutName(name, processingSuffix)
	_, delivered := cutName(name, deliveredSuffix)
	return claimed || delivered || name == retirementsDir || IsLockFile(name)
}

// LooksLikeQueue reports whether a directory listing looks like a v1 queue: it
// has a protocol file or import marker, or it has pending entries and otherwise
// only temporary files.
func LooksLikeQueue(names []string) bool {
	entries := 0
	for _, name := range names {
		if queueName(name) || name == markerFile {
			return true
		}
		if _, ok := cutName(name, pendingSuffix); ok {
			entries++
		} else if !isTemp(name) {
			entries = -len(names)
		}
	}
	return entries > 0
}

// Survey lists both directories without changing them.
func (x *Source) Survey() (Survey, error) {
	v, err := x.survey()
	return v, about(x.Dir(), err)
}

func (x *Source) survey() (Survey, error) {
	var v Survey
	q, err := x.s.queue.reopen()
	if err != nil {
		return v, err
	}
	defer q.Close()
	listed, err := q.ReadDir()
	if err != nil {
		return v, err
	}
	for _, name := range listed {
		v.Queue = v.Queue || queueName(name)
		id, state, entry := cutEntry(name)
		_, delivered := cutName(name, deliveredSuffix)
		switch {
		case entry:
			err = v.add(q, name, Entry{ID: id, State: state, File: name})
		case delivered:
			v.Delivered = append(v.Delivered, name)
		case name == retirementsDir:
			v.Records, err = records(q)
		case isTemp(name):
			v.Temps = append(v.Temps, name)
		case name != markerFile && !IsLockFile(name):
			v.Strays = append(v.Strays, name)
		}
		if err != nil {
			return v, err
		}
	}
	v.Locks, err = x.s.locks(q, listed, lockIDsOf(listed, v.Records))
	if err != nil {
		return v, err
	}
	if err := x.surveyFailed(&v); err != nil {
		return v, about(x.FailedDir(), err)
	}
	slices.SortFunc(v.Entries, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(stateOrder[a.State], stateOrder[b.State]), a.Modified.Compare(b.Modified), cmp.Compare(a.ID, b.ID))
	})
	return v, nil
}

// stateOrder sorts claimed entries first, since they were dequeued first.
var stateOrder = [...]int{EntryClaimed: 0, EntryPending: 1, EntryFailed: 2}

// cutEntry parses the name of a pending or claimed entry.
func cutEntry(name string) (string, EntryState, bool) {
	if id, ok := cutName(name, pendingSuffix); ok {
		return id, EntryPending, true
	}
	id, ok := cutName(name, processingSuffix)
	return id, EntryClaimed, ok
}

// add stats e and records it, unless it no longer exists.
func (v *Survey) add(dir fsguard.Dir, name string, e Entry) error {
	info, exists, err := lstat(dir, name)
	if err != nil || !exists {
		return err
	}
	e.setInfo(info)
	if e.State == EntryPending && !e.Plain {
		v.Strays = append(v.Strays, name) // consumers ignore it too
		return nil
	}
	v.Entries = append(v.Entries, e)
	return nil
}

func (e *Entry) setInfo(info fsguard.Info) {
	e.Dev = info.Dev
	e.Ino = info.Ino
	e.Size = info.Size
	e.Links = info.Links
	e.Modified = time.Unix(0, info.MtimeNanos)
	e.Plain = info.Mode.IsRegular()
}

func (x *Source) surveyFailed(v *Survey) error {
	if x.s.fail == nil {
		return nil
	}
	failed, err := x.s.fail.reopen()
	if err != nil {
		return err
	}
	defer failed.Close()
	listed, err := failed.ReadDir()
	if err != nil {
		return err
	}
	for _, name := range listed {
		if id, ok := cutName(name, pendingSuffix); ok {
			if err := v.add(failed, name, Entry{ID: id, State: EntryFailed, File: x.failedPath(name)}); err != nil {
				return err
			}
			continue
		}
		if queueName(name) {
			v.Misplaced = append(v.Misplaced, name)
		}
		if isTemp(name) {
			v.Temps = append(v.Temps, x.failedPath(name))
		} else if name != markerFile {
			v.Strays = append(v.Strays, x.failedPath(name))
		}
	}
	return nil
}
