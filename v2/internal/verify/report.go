//go:build unix

package verify

import (
	"errors"
	"fmt"
	"time"

	"example.com/holdfast/v2/internal/disk"
)

// Report describes one revision of a store. Its JSON names are stable.
type Report struct {
	OK        bool    `json:"ok"` // there is no fault
	Faults    []Fault `json:"faults"`
	Store     string  `json:"store"`
	Revision  uint64  `json:"revision"`
	Confirmed bool    `json:"confirmed"` // as in queue.Status

	Messages     int64 `json:"messages"` // pending and processing
	Processing   int64 `json:"processing"`
	Overdue      int64 `json:"overdue"` // processing, with an expired lease
	Failed       int64 `json:"failed"`
	OpenImports  int64 `json:"open_imports"`
	IndexObjects int64 `json:"index_objects"` // segments and manifests
	Objects      int64 `json:"objects"`       // referenced, including IndexObjects
	PayloadBytes int64 `json:"payload_bytes"` // including failed messages

	Orphans     int64    `json:"orphans"`      // -1 if the index is damaged
	OrphanBytes int64    `json:"orphan_bytes"` // -1 if the index is damaged
	Orphaned    []Orphan `json:"orphaned"`     // the 100 oldest
	Temps       int64    `json:"temps"`        // leftover temporary files
	TempBytes   int64    `json:"temp_bytes"`

	OldestFailed *time.Time  `json:"oldest_failed"` // nil without failed messages
	Owner        *disk.Owner `json:"owner"`         // whose commit is unfinished, or nil
}

// Fault describes one damaged or unexpected file, or one damaged payload.
type Fault struct {
	Code   string `json:"code"` // state, index, payload, file or lock
	File   string `json:"file"`
	Queue  string `json:"queue,omitempty"`
	ID     string `json:"id,omitempty"`
	Reason string `json:"reason"`
}

// Orphan is an object that no record refers to. Collect deletes it.
type Orphan struct {
	Object   string    `json:"object"`
	Bytes    int64     `json:"bytes"`
	Modified time.Time `json:"modified"`
}

func (r *Report) addFault(code, file, reason string) {
	r.Faults = append(r.Faults, Fault{Code: code, File: file, Reason: reason})
}

// FirstFault returns the first fault of r as a *disk.CorruptError, or nil.
func FirstFault(r *Report) error {
	if len(r.Faults) == 0 {
		return nil
	}
	f := r.Faults[0]
	if f.ID != "" {
		f.Reason = fmt.Sprintf("payload of %s/%s: %s", f.Queue, f.ID, f.Reason)
	}
	return &disk.CorruptError{File: f.File, Offset: -1, Reason: f.Reason}
}

// CorruptReport returns the report for a store that is too damaged to open.
func CorruptReport(err error) Report {
	fault := Fault{Code: "state", Reason: err.Error()}
	if corrupt, ok := errors.AsType[*disk.CorruptError](err); ok {
		if fault.File = corrupt.File; fault.File == disk.LockFile {
			fault.Code = "lock"
		}
	}
	return Report{Faults: []Fault{fault}, Orphaned: []Orphan{}}
}
