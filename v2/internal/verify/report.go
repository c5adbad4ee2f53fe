//go:build unix

package verify

import (
	"errors"
	"fmt"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/v2/internal/disk"
)

type Report = filestore.Report

type Fault = filestore.Fault

type Orphan = filestore.Orphan

func addFault(r *Report, code, file, reason string) {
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
		fault.File = corrupt.File
		if fault.File == disk.LockFile {
			fault.Code = "lock"
		}
	}
	return Report{Faults: []Fault{fault}, Orphaned: []Orphan{}}
}
