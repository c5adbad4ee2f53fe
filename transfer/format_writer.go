package transfer

import (
	"bufio"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"

	"example.com/holdfast/internal/core"
)

// A backupWriter writes a backup. It buffers its output until Close.
type backupWriter struct {
	w   *bufio.Writer // keeps its first error, so only the last write of a line is checked
	sum string
}

// newBackupWriter starts a backup.
func newBackupWriter(to io.Writer, h backupHeader) (*backupWriter, error) {
	w := &backupWriter{w: bufio.NewWriterSize(to, 64<<10), sum: firstLine}
	w.w.WriteString(firstLine + "\n")
	return w, w.writeLine(h)
}

// Write adds a portable record, whose payloads must have Data.
func (w *backupWriter) Write(e backupEntry) error {
	value, err := json.Marshal(core.MapPayloads(core.WithoutCounts(e.Value), func(p *core.Payload) *core.Payload {
		return &core.Payload{Size: int64(len(p.Data)), Sum: crc32.ChecksumIEEE(p.Data)}
	}))
	if err != nil {
		return err
	}
	if err := w.writeLine(backupLine{Key: e.Key, Value: value, Skipped: e.Skipped}); err != nil {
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
func (w *backupWriter) Close(end backupEnd) error {
	if err := w.writeLine(backupLine{End: &end}); err != nil {
		return err
	}
	return w.w.Flush()
}

func (w *backupWriter) writeLine(v any) error {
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
