// Package disk owns the files of a v2 store: their names and formats, the
// transfer lock, objects, snapshots and creation. docs/format-v2.md specifies
// them. All filesystem access goes through package fsguard.
//
// It stores the records of package core in an index tree, but applies no
// transition itself.
package disk
