package rules

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// MaxJSONDepth is the parser's fixed nesting limit.
const MaxJSONDepth = 10000

const space = " \t\r\n"

// AllowInvalidUTF8 is needed for escaped lone surrogates. CheckJSON validates the
// raw bytes itself.
var options = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// CheckJSON returns an error unless p is exactly one JSON value in UTF-8,
// nested at most maxDepth deep. The error names the defect and its position.
func CheckJSON(p []byte, maxDepth int) error {
	if !utf8.Valid(p) {
		for at := 0; ; {
			r, size := utf8.DecodeRune(p[at:])
			if r == utf8.RuneError && size == 1 {
				return errorAt(p, at, "invalid UTF-8")
			}
			at += size
		}
	}
	// Most payloads have too few brackets to exceed the depth limit.
	brackets := bytes.Count(p, []byte("[")) + bytes.Count(p, []byte("{"))
	if brackets <= maxDepth && jsontext.Value(p).IsValid(options...) {
		return nil
	}
	return checkTokens(p, min(maxDepth, MaxJSONDepth))
}

// checkTokens is the slower check that tracks the depth and locates an error.
func checkTokens(p []byte, maxDepth int) error {
	if bytes.HasPrefix(p, []byte("\ufeff")) {
		return errorAt(p, 0, "byte order mark before the JSON value")
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(p), options...)
	for {
		if k := d.PeekKind(); d.StackDepth() >= maxDepth && (k == '[' || k == '{') {
			at := int(d.InputOffset())
			return errorAt(p, at+bytes.IndexAny(p[at:], "[{"), fmt.Sprintf("JSON nested deeper than %d levels", maxDepth))
		}
		_, err := d.ReadToken()
		at := int(d.InputOffset())
		if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			at = int(syntax.ByteOffset)
		}
		switch {
		case err == io.EOF:
			return errorAt(p, len(p), "empty input, expected a JSON value")
		case errors.Is(err, io.ErrUnexpectedEOF):
			return errorAt(p, len(p), "JSON value is truncated")
		case err != nil: // its text would quote the payload
			return errorAt(p, at, "JSON syntax error"+describe(p[min(at, len(p)):], err))
		case d.StackDepth() == 0:
			if rest := bytes.TrimLeft(p[at:], space); len(rest) > 0 {
				return errorAt(p, len(p)-len(rest), "extra data after the JSON value")
			}
			return nil
		}
	}
}

// describe names the mistake at the start of rest, given the parser's error.
func describe(rest []byte, err error) string {
	starts := func(s string) bool { return bytes.HasPrefix(rest, []byte(s)) }
	// The JSON pointer in the outer error is part of the payload.
	says := func(s string) bool { return strings.Contains(fmt.Sprint(errors.Unwrap(err)), s) }
	switch {
	case starts("\x00"):
		return ": NUL byte"
	case says("escape sequence"):
		return ": invalid escape in a string"
	case says("in string"):
		return ": unescaped line break or control character in a string"
	case says("in number"):
		return ": invalid number"
	case says("after object name") && !says("missing value"):
		return ": missing colon"
	case starts(","):
		return ": extra comma"
	case starts("/"):
		return ": comment"
	case says("after object value"), says("after array"):
		return ": missing comma or closing bracket"
	case starts("}"), starts("]"), starts(":"):
		return ": missing or incomplete value"
	}
	return ": text without double quotes"
}

// errorAt adds the offset to a defect and, after the first line, the line number.
func errorAt(p []byte, at int, defect string) error {
	if n := bytes.Count(p[:at], []byte("\n")); n > 0 {
		return fmt.Errorf("%s at byte %d (line %d)", defect, at, n+1)
	}
	return fmt.Errorf("%s at byte %d", defect, at)
}
