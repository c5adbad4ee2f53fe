// Package backup copies a snapshot to a directory or a tar stream, and builds a
// new store from such a backup. A backup has these files, in this order:
//
//	state.json
//	objects/TOKEN/index.json    index manifests, sorted by token
//	objects/TOKEN/index.json    segments, sorted by token
//	objects/TOKEN/payload.json  referenced payloads only, sorted by token
//	manifest.json               size and SHA-256 of every other file
//
// Each group determines the next one, so a restore always knows which file to
// expect. It never opens a path that it took from its input.
//
// The package builds on disk, core and verify. See also docs/guides/backup.md.
package backup
