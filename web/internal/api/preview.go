//go:build unix

package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"example.com/holdfast/queue"
)

// A store reads a payload whole, to verify its checksum. The first two limits
// bound what one request reads.
const (
	maxPreviews     = 100
	maxPreviewBytes = 64 << 10
	previewLength   = 120 // characters
)

type previewIn struct {
	Preview bool `json:"preview" doc:"add payload_preview to the first 100 results: up to 120 characters of each payload of at most 64 KiB"`
}

// previews returns the start of the entries' payloads, if the request asks for
// them. It leaves out a message that is gone or whose payload is damaged. It reads
// nothing after an unconfirmed listing, because each read would wait for the
// writer that holds the lock.
func (in previewIn) previews(ctx context.Context, s *Server, entries []queue.Entry, confirmed bool) (map[queue.Ref]string, error) {
	if !in.Preview || !confirmed {
		return nil, nil
	}
	previews := map[queue.Ref]string{}
	for _, e := range entries[:min(len(entries), maxPreviews)] {
		if e.PayloadBytes > maxPreviewBytes {
			continue
		}
		shown, err := s.Reader.Show(ctx, e.Ref())
		if errors.Is(err, queue.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		previews[e.Ref()] = previewOf(shown.Payload)
	}
	return previews, nil
}

// previewOf returns the start of a payload, on one line.
func previewOf(payload []byte) string {
	var compact bytes.Buffer
	if json.Compact(&compact, payload) == nil {
		payload = compact.Bytes()
	}
	start := fmt.Sprintf("%.*s", previewLength, payload)
	if len(start) < len(payload) {
		return start + "…"
	}
	return start
}
