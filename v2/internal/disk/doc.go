// Package disk owns the files of a v2 store: their names and formats, the
// transfer lock, objects, creation, commit, recovery and the space reserve.
// Start with [Session.Commit]. docs/format-v2.md is the specification.
// All filesystem access goes through package fsguard.
//
// It stores the records of package core in an index tree, but applies no
// transition itself.
package disk
