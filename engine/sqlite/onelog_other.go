//go:build !linux

package sqlite

// requireOneLog checks nothing here: it needs Linux's open file description locks.
func (db *database) requireOneLog(*conn) error { return nil }
