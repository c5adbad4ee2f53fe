package queue

import (
	"fmt"
	"strconv"
	"strings"

	"example.com/holdfast/internal/rules"
)

// A Receipt identifies one claim, and is valid while that claim is the
// message's current one. It stops late workers. It is not secret and provides
// no access control.
type Receipt struct {
	Store      string // store id
	Queue      string
	ID         string
	Generation string
	Attempt    uint64 // 1 for the first claim of a generation

	// Nonce tells two claims with the same attempt number apart on an engine
	// where a failover can undo a claim (Redis). It is empty on the others.
	Nonce string
}

// String formats the receipt as one word that needs no shell quoting:
//
//	STORE:QUEUE:ID:GENERATION:ATTEMPT
//	STORE:QUEUE:ID:GENERATION@NONCE:ATTEMPT
func (r Receipt) String() string {
	claim := r.Generation
	if r.Nonce != "" {
		claim += "@" + r.Nonce
	}
	return r.Store + ":" + r.Queue + ":" + r.ID + ":" + claim + ":" + strconv.FormatUint(r.Attempt, 10)
}

// MarshalText implements encoding.TextMarshaler.
func (r Receipt) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *Receipt) UnmarshalText(text []byte) error {
	parsed, err := ParseReceipt(string(text))
	if err != nil {
		return err
	}
	*r = parsed
	return nil
}

// ParseReceipt parses the exact output of [Receipt.String]. For any other text
// it returns [ErrInvalidReceipt].
func ParseReceipt(text string) (Receipt, error) {
	// Do not quote arbitrary text in the error: it might be a payload.
	for i := range len(text) {
		if c := text[i]; !rules.NameByte(c) && c != '/' && c != ':' && c != '@' {
			return Receipt{}, fmt.Errorf("receipt of %d bytes has an invalid character at byte %d: %w", len(text), i, ErrInvalidReceipt)
		}
	}
	parts := strings.Split(text, ":")
	if len(parts) != 5 {
		return Receipt{}, fmt.Errorf("%q: want STORE:QUEUE:ID:GENERATION:ATTEMPT: %w", clip(text), ErrInvalidReceipt)
	}
	r := Receipt{Store: parts[0], Queue: parts[1], ID: parts[2]}
	var hasNonce bool
	r.Generation, r.Nonce, hasNonce = strings.Cut(parts[3], "@")
	if hasNonce && r.Nonce == "" {
		return Receipt{}, fmt.Errorf("%q: the nonce must not be empty: %w", clip(text), ErrInvalidReceipt)
	}
	attempt, err := strconv.ParseUint(parts[4], 10, 64)
	if err != nil || strconv.FormatUint(attempt, 10) != parts[4] {
		return Receipt{}, fmt.Errorf("%q: the attempt must be a positive integer: %w", clip(text), ErrInvalidReceipt)
	}
	r.Attempt = attempt
	if err := rules.CheckReceipt(r); err != nil {
		return Receipt{}, fmt.Errorf("%q: %w", clip(text), err)
	}
	return r, nil
}

// clip shortens s for an error message.
func clip(s string) string {
	const most = 200
	if len(s) <= most {
		return s
	}
	return s[:most] + "…"
}
