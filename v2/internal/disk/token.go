//go:build unix

package disk

import (
	"encoding/base32"
	"fmt"
	"io"
)

// Token is 128 random bits that name a store, commit, object or holder. Its
// text is 26 characters of lower-case base32, so two tokens differ even on a
// filesystem that ignores case.
type Token [16]byte

const TokenChars = 26

var tokenText = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// NewToken returns a random token.
func NewToken(r io.Reader) (Token, error) {
	var t Token
	if _, err := io.ReadFull(r, t[:]); err != nil {
		return Token{}, fmt.Errorf("generating a random token: %w", err)
	}
	return t, nil
}

func (t Token) String() string {
	var b [TokenChars]byte
	tokenText.Encode(b[:], t[:])
	return string(b[:])
}

// IsZero reports whether t is the zero token, which names nothing.
func (t Token) IsZero() bool { return t == Token{} }

// ParseToken accepts only the spelling that String produces.
func ParseToken[T string | []byte](s T) (Token, bool) {
	var t Token
	if len(s) != TokenChars {
		return t, false
	}
	var buf [TokenChars]byte
	copy(buf[:], s)
	if _, err := tokenText.Decode(t[:], buf[:]); err != nil {
		return Token{}, false
	}
	var again [TokenChars]byte
	tokenText.Encode(again[:], t[:])
	if again != buf {
		return Token{}, false
	}
	return t, true
}

// MarshalText implements encoding.TextMarshaler.
func (t Token) MarshalText() ([]byte, error) { return tokenText.AppendEncode(nil, t[:]), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (t *Token) UnmarshalText(text []byte) error {
	parsed, ok := ParseToken(text)
	if !ok {
		return fmt.Errorf("%.64q is not a token", text)
	}
	*t = parsed
	return nil
}
