//go:build unix

package work

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
)

// maxOutput allows a newline after the largest result.
const maxOutput = rules.MaxInlineBytes + 1

// A resultBuffer collects a command's output. It discards the excess, so that
// the command neither blocks nor exhausts the worker's memory.
type resultBuffer []byte

func (b *resultBuffer) Write(p []byte) (int, error) {
	if len(*b) <= maxOutput {
		*b = append(*b, p...)
	}
	return len(p), nil
}

// value converts the output to a result. Blank JSON output is no result.
func (b resultBuffer) value(format string) (json.RawMessage, error) {
	switch {
	case len(b) > maxOutput:
		return nil, fmt.Errorf("it has more than %d bytes", rules.MaxInlineBytes)
	case !utf8.Valid(b):
		return nil, errors.New("it is not UTF-8")
	case format == "text":
		b = display.JSON(strings.TrimSuffix(string(b), "\n"))
	}
	result := bytes.TrimSpace(b)
	return result, validate.Result(result)
}
