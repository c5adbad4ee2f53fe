// Package verify checks one snapshot of a store: its index, its payloads and
// the other files in its directory. It never writes. docs/reference/errors.md describes
// the report.
//
// Damage is reported as a Fault. An error means that a read failed, and says
// nothing about the store.
//
// The package builds on disk and core. Its caller takes the locks.
package verify
