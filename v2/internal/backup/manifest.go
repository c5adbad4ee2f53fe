//go:build unix

package backup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/verify"
)

const (
	manifestFormat  = "holdfast-backup"
	manifestVersion = 2
)

// manifest is the last file of a backup and marks it as complete.
type manifest struct {
	Format   string    `json:"format"`
	Version  int       `json:"version"`
	Store    string    `json:"store"`
	Revision uint64    `json:"revision,string"`
	Commit   string    `json:"commit"`
	Taken    time.Time `json:"taken"`
	Messages int64     `json:"messages"`
	Failed   int64     `json:"failed"`
	Files    []fileSum `json:"files"` // in the order written
}

type fileSum struct {
	Path   string `json:"path"`
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

func newManifest(snap *disk.Snapshot, r *verify.Report, files []fileSum) manifest {
	return manifest{
		Format: manifestFormat, Version: manifestVersion,
		Store: r.Store, Revision: r.Revision, Commit: snap.State.Commit.String(),
		Taken:    snap.Now.Wall.UTC().Truncate(time.Millisecond),
		Messages: r.Messages, Failed: r.Failed, Files: files,
	}
}

func (m manifest) encode() ([]byte, error) {
	text, err := json.Marshal(m)
	return append(text, '\n'), err
}

// check reads a stored manifest, which must equal m except for its time.
func (m manifest) check(in io.Reader) error {
	text, err := readAll(in, disk.ManifestFile, 4096+256*int64(len(m.Files)))
	if err != nil {
		return err
	}
	var stored manifest
	if err := json.Unmarshal(text, &stored); err != nil {
		return badEntry(disk.ManifestFile, "is invalid: %v", err)
	}
	if stored.Format == manifestFormat && stored.Version != manifestVersion {
		reason := fmt.Sprintf("has version %d; this program reads version %d", stored.Version, manifestVersion)
		return &Error{Entry: disk.ManifestFile, Reason: reason, Err: queue.ErrVersion}
	}
	for i, f := range m.Files {
		if i < len(stored.Files) && stored.Files[i].Path == f.Path && stored.Files[i] != f {
			return badEntry(f.Path, "was changed: its size or SHA-256 does not match the manifest")
		}
	}
	m.Taken = stored.Taken.UTC()
	if want, err := m.encode(); err != nil || !bytes.Equal(text, want) {
		return badEntry(disk.ManifestFile, "does not describe this backup")
	}
	return nil
}
