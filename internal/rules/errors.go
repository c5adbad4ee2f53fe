package rules

import "errors"

// Package queue exports and documents these errors.
var (
	ErrInvalid        = errors.New("invalid argument")
	ErrInvalidPayload = Subclass("invalid payload", ErrInvalid)
	ErrInvalidReceipt = Subclass("invalid receipt", ErrInvalid)
	ErrTooLarge       = Subclass("too large", ErrInvalid)
)

// Subclass returns a sentinel that wraps a more general one without repeating
// its text.
func Subclass(text string, of error) error { return &class{text, of} }

type class struct {
	text string
	of   error
}

func (c *class) Error() string { return c.text }
func (c *class) Unwrap() error { return c.of }
