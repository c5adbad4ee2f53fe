package backupstream

import (
	"bufio"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"

	"example.com/holdfast/internal/core"
)

// A Writer writes a backup. It buffers its output until Close.
type Writer struct {
	w   *bufio.Writer // keeps its first error, so only the last write of a line is checked
	sum string
}

// NewWriter starts a backup.
func NewWriter(to io.Writer, h Header) (*Writer, error) {
	w := &Writer{w: bufio.NewWriterSize(to, 64<<10), sum: firstLine}
	w.w.WriteString(firstLine + "\n")
	return w, w.writeLine(h)
}

// Write adds a portable record, whose payloads must have Data.
func (w *Writer) Write(e Entry) error {
	value, err := json.Marshal(core.MapPayloads(core.WithoutCounts(e.Value), func(p *core.Payload) *core.Payload {
		return &core.Payload{Size: int64(len(p.Data)), Sum: crc32.ChecksumIEEE(p.Data)}
	}))
	if err != nil {
		return err
	}
	if err := w.writeLine(line{Key: e.Key, Value: value, Skipped: e.Skipped}); err != nil {
		return err
	}
	for m := range core.Refs(e.Key, e.Value) {
		for p := range m.Payloads {
			w.w.Write(p.Data)
			if err := w.w.WriteByte('\n'); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close completes the backup. It does not close the underlying writer.
func (w *Writer) Close(end End) error {
	if err := w.writeLine(line{End: &end}); err != nil {
		return err
	}
	return w.w.Flush()
}

func (w *Writer) writeLine(v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if sumLength+len(text)+2 > maxLine {
		return fmt.Errorf("a record of %d bytes does not fit in a backup", len(text))
	}
	w.sum = nextSum(w.sum, text)
	w.w.WriteString(w.sum + " ")
	w.w.Write(text)
	return w.w.WriteByte('\n')
}
