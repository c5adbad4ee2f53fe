package salvage

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"
)

// Line returns l as a line of the lost-and-found file, which
// docs/guides/damage.md describes.
func (l Lost) Line() []byte {
	fields := struct {
		Kind   Kind   `json:"kind"`
		Source string `json:"source"`
		Offset int64  `json:"offset,omitzero"`
		Reason string `json:"reason,omitzero"`
		Queue  string `json:"queue,omitzero"`
		ID     string `json:"id,omitzero"`
		Count  int    `json:"count,omitzero"`
		Base64 []byte `json:"base64,omitzero"`
	}{Kind: l.Kind, Source: l.Source, Offset: l.Offset, Reason: l.Reason, Queue: l.Queue, ID: l.ID, Count: l.Count}
	if l.Kind == Object || !utf8.Valid(l.Data) || !json.Valid(l.Data) {
		fields.Base64 = append([]byte{}, l.Data...)
		line, _ := json.Marshal(fields) // plain data
		return append(line, '\n')
	}
	// The encoder would respell the value. In valid JSON, line breaks are white
	// space.
	value := bytes.ReplaceAll(l.Data, []byte("\n"), []byte(" "))
	value = bytes.ReplaceAll(value, []byte("\r"), []byte(" "))
	line, _ := json.Marshal(fields)
	line = append(bytes.TrimSuffix(line, []byte("}")), `,"json":`...)
	return append(append(line, value...), "}\n"...)
}
