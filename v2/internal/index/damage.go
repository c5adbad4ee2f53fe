package index

import (
	"errors"
	"slices"
	"syscall"
)

// Damage marks a level with an object that a compaction could not read. That
// level and the older ones are left as they are, and flushes and compactions
// continue in the levels above them. Reads ignore the mark: one that needs the
// damaged part fails.
type Damage struct {
	Object string `json:"object"`
	Reason string `json:"reason"`
}

// inputError is a compaction's failure to read an object.
type inputError struct {
	object string
	err    error
}

func (e *inputError) Error() string { return e.err.Error() }
func (e *inputError) Unwrap() error { return e.err }

// damageIn returns the damage that the error of a compaction shows, or nil. A
// bad sector is reported as EIO. Other errors say nothing about the object.
func damageIn(err error) *Damage {
	input, ok := errors.AsType[*inputError](err)
	if !ok {
		return nil
	}
	if corrupt, ok := errors.AsType[*CorruptError](err); ok {
		return &Damage{Object: input.object, Reason: corrupt.Reason}
	}
	if errors.Is(err, syscall.EIO) {
		return &Damage{Object: input.object, Reason: syscall.EIO.Error()}
	}
	return nil
}

// firstDamaged returns the depth of the first marked level, or len(levels).
func firstDamaged(levels []Level) int {
	for depth, l := range levels {
		if l.Damage != nil {
			return depth
		}
	}
	return len(levels)
}

// mark puts d on the level that has its object, and reports whether one does.
func (r *Reader) mark(levels []Level, d *Damage) bool {
	for depth, l := range levels[:firstDamaged(levels)] {
		segments, _ := r.segments(l) // a level that is unreadable can match by its manifest
		isManifest := l.Manifest != nil && l.Manifest.Object == d.Object
		if isManifest || findObject(segments, d.Object) >= 0 {
			levels[depth].Damage = d
			return true
		}
	}
	return false
}

func findObject(segments []Segment, object string) int {
	return slices.IndexFunc(segments, func(s Segment) bool { return s.Object == object })
}

// rereadDamaged reads the object that l is marked with.
func (r *Reader) rereadDamaged(l Level) error {
	segments, err := r.segments(l)
	if i := findObject(segments, l.Damage.Object); i >= 0 {
		_, err = r.readSegment(segments[i])
	}
	return err
}

// recheckedLevels returns a copy of the levels without the marks for objects
// that can be read again.
func (t *Tree) recheckedLevels() []Level {
	levels := slices.Clone(t.version.levels)
	for depth, l := range levels {
		if l.Damage != nil && t.version.r.rereadDamaged(l) == nil {
			levels[depth].Damage = nil
		}
	}
	return levels
}

// Damaged returns the damage that compactions have recorded and that still
// exists. It reads only those objects; Check reads all.
func (t *Tree) Damaged() (list []Damage) {
	for _, l := range t.recheckedLevels() {
		if l.Damage != nil {
			list = append(list, *l.Damage)
		}
	}
	return list
}
