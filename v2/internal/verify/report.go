//go:build unix

package verify

import (
	"errors"

	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/v2/internal/disk"
)

type Report = filestore.Report

type Fault = filestore.Fault

type Orphan = filestore.Orphan

func addFault(r *Report, code, file, reason string) {
	r.Faults = append(r.Faults, Fault{Code: code, File: file, Reason: reason})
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
