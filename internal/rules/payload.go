package rules

import (
	"fmt"
)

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
		return fmt.Errorf("payload has %d bytes, the limit is %d: %w", len(p), maxBytes, ErrTooLarge)
	}
	if err := CheckJSON(p, maxDepth); err != nil {
		return fmt.Errorf("%v: %w", err, ErrInvalidPayload)
	}
	return nil
}

// CheckValue validates a result or a progress value, which may be empty. The
// reason continues a sentence that starts with the name of the field.
func CheckValue(value []byte, maxBytes int) (reason string, err error) {
	if len(value) > maxBytes {
		return fmt.Sprintf("has %d bytes, the limit is %d", len(value), maxBytes), ErrTooLarge
	}
	if len(value) == 0 {
		return "", nil
	}
	if err := CheckJSON(value, DefaultMaxPayloadDepth); err != nil {
		return "must be valid JSON: " + err.Error(), ErrInvalidPayload
	}
	return "", nil
}
