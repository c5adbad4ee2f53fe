//go:build unix

package holdfast

import (
	"encoding/base32"
	"fmt"
	"io"
)

// A token is 128 random bits: it names a store, a commit, an object or a holder,
// and is never reused. Its text is 26 characters of a-z and 2-7 (RFC 4648 base32
// in lower case, unpadded), so that names made of it meet on no filesystem.
type token [16]byte

const tokenChars = 26

var tokenText = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

func newToken(r io.Reader) (token, error) {
	var t token
	if _, err := io.ReadFull(r, t[:]); err != nil {
		return token{}, fmt.Errorf("no randomness: %w", err)
	}
	return t, nil
}

func (t token) String() string {
	var b [tokenChars]byte
	tokenText.Encode(b[:], t[:])
	return string(b[:])
}

func (t token) zero() bool { return t == token{} }

// parseToken takes only the one spelling that String gives: the two bits that the
// last character has to spare must be zero.
func parseToken[T string | []byte](s T) (token, bool) {
	var t token
	if len(s) != tokenChars {
		return t, false
	}
	var buf [tokenChars]byte
	copy(buf[:], s)
	if _, err := tokenText.Decode(t[:], buf[:]); err != nil {
		return token{}, false
	}
	var again [tokenChars]byte
	tokenText.Encode(again[:], t[:])
	if again != buf {
		return token{}, false
	}
	return t, true
}

// MarshalText implements encoding.TextMarshaler.
func (t token) MarshalText() ([]byte, error) { return tokenText.AppendEncode(nil, t[:]), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *token) UnmarshalText(text []byte) error {
	parsed, ok := parseToken(text)
	if !ok {
		return fmt.Errorf("%.64q is not a token", text)
	}
	*t = parsed
	return nil
}
