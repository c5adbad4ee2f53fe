package filestore

import "time"

// VerifyOptions configures Verify. The zero value works.
type VerifyOptions struct {
	// Progress, if set, receives the number of payload bytes checked so far.
	// Calls do not overlap, and are made without the transfer lock.
	Progress func(done, total int64)

	// Workers is the number of goroutines that read payloads, at most 64.
	// Zero: one per CPU, up to 8.
	Workers int
}

// Report is the result of Verify for one revision. Its JSON names are stable.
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

	OldestFailed *time.Time `json:"oldest_failed"` // nil without failed messages
	Owner        *Owner     `json:"owner"`         // whose commit is unfinished, or nil
}

// Fault describes one damaged or unexpected file, or one damaged payload.
type Fault struct {
	Code   string `json:"code"` // state, index, payload, file, directory or lock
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
