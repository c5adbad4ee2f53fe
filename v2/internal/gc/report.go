package gc

import (
	"cmp"
	"errors"
	"slices"
	"syscall"
	"time"
)

// Report converts to holdfast.CollectReport, which documents the fields. The
// Store fills in Deferred, Revision, Holds and LongestHold.
type Report struct {
	DryRun, Done, Deferred, OutOfSpace                    bool
	Revision                                              uint64
	LiveBytes, ReclaimableBytes, ReserveBytes, FreedBytes int64
	Objects, Bytes, Temps, TempBytes                      int64
	LiveObjects, Repacked, Compactions                    int64
	Kept                                                  []Kept
	Examined, Total, Holds                                int64
	LongestHold                                           time.Duration
}

// Kept counts the entries that were left in place for one reason.
type Kept struct {
	Reason string `json:"reason"`
	Count  int64  `json:"count"`
	First  string `json:"first"`           // path of the first, relative to the store
	Error  string `json:"error,omitempty"` // the first error, if any
}

// Values of Kept.Reason.
const (
	KeptName       = "not the name of an object"
	KeptKind       = "not a directory containing only object files"
	KeptTemp       = "named like a temporary file, but not a regular file"
	KeptUnreadable = "cannot be read"
	KeptRefused    = "cannot be removed"
	KeptDamaged    = "contains a damaged payload"
)

// maxErrors is the number of failed entries at which a collection gives up.
const maxErrors = 64

// keep records that path stays in place. It returns an error if the collection
// must stop because other entries would fail too.
func (c *collector) keep(reason, path string, err error) error {
	if c.kept[path] {
		return nil
	}
	c.kept[path] = true
	i := slices.IndexFunc(c.report.Kept, func(k Kept) bool { return k.Reason == reason })
	if i < 0 {
		i = len(c.report.Kept)
		c.report.Kept = append(c.report.Kept, Kept{Reason: reason, First: path})
	}
	k := &c.report.Kept[i]
	k.Count++
	if err == nil {
		return nil
	}
	k.Error = cmp.Or(k.Error, err.Error())
	c.errs = append(c.errs, err)
	if len(c.errs) == maxErrors || isAny(err, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM, syscall.EROFS) {
		return err
	}
	return nil
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
