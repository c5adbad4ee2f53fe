package gc

import (
	"cmp"
	"errors"
	"slices"
	"syscall"

	"example.com/holdfast/internal/filestore"
)

type Report = filestore.CollectReport

type Kept = filestore.CollectKept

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
