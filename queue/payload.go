package queue

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// maxParserDepth is jsontext's fixed nesting limit.
const maxParserDepth = 10000

// AllowInvalidUTF8 is needed for escaped lone surrogates. CheckPayload validates
// the raw bytes itself.
var payloadOptions = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

// CheckPayload returns ErrTooLarge if p is longer than maxBytes. It returns
// ErrInvalidPayload unless p is exactly one JSON value (RFC 8259) in UTF-8,
// without a byte order mark and nested at most maxDepth deep. A scalar has depth
// 0, and a maxDepth above 10,000 means 10,000.
//
// It accepts surrounding white space, duplicate keys, numbers of any size and
// escaped lone surrogates such as \ud800. An error has a byte offset and never
// quotes the payload.
func CheckPayload(p []byte, maxBytes, maxDepth int) error {
	if len(p) > maxBytes {
		return fmt.Errorf("payload of %d bytes: at most %d: %w", len(p), maxBytes, ErrTooLarge)
	}
	if !utf8.Valid(p) {
		for at := 0; ; {
			r, size := utf8.DecodeRune(p[at:])
			if r == utf8.RuneError && size == 1 {
				return payloadError(at, "invalid UTF-8")
			}
			at += size
		}
	}
	// Most payloads have too few brackets to exceed the depth limit.
	brackets := bytes.Count(p, []byte("[")) + bytes.Count(p, []byte("{"))
	if brackets <= maxDepth && jsontext.Value(p).IsValid(payloadOptions...) {
		return nil
	}
	return checkTokens(p, min(maxDepth, maxParserDepth))
}

// checkTokens is the slower check that tracks the depth and locates an error.
func checkTokens(p []byte, maxDepth int) error {
	d := jsontext.NewDecoder(bytes.NewBuffer(p), payloadOptions...)
	for {
		_, err := d.ReadToken()
		at := int(d.InputOffset())
		if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
			at = int(syntax.ByteOffset)
		}
		switch {
		case err == io.EOF:
			return payloadError(len(p), "no JSON value")
		case errors.Is(err, io.ErrUnexpectedEOF):
			return payloadError(len(p), "ends inside the value")
		case err != nil: // its text would quote the payload
			return payloadError(at, "invalid JSON")
		case d.StackDepth() > maxDepth:
			return payloadError(at-1, fmt.Sprintf("nests deeper than %d", maxDepth))
		case d.StackDepth() == 0:
			if rest := bytes.TrimLeft(p[at:], " \t\r\n"); len(rest) > 0 {
				return payloadError(len(p)-len(rest), "data after the value")
			}
			return nil
		}
	}
}

func payloadError(at int, reason string) error {
	return fmt.Errorf("payload at byte %d: %s: %w", at, reason, ErrInvalidPayload)
}
