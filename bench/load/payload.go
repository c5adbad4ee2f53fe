//go:build unix

// Package load defines the workloads, runs them and checks that peers do not
// lose, alter or duplicate messages.
package load

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// PayloadBytes is the size of every message.
const PayloadBytes = 512

// Payloads have the form {"n":"0000000000000042","text":"xxx…"}.
const (
	payloadHead = `{"n":"`
	digits      = 16
	payloadMid  = `","text":"`
	payloadEnd  = `"}`
)

var payloadTail = []byte(payloadMid +
	strings.Repeat("x", PayloadBytes-len(payloadHead)-digits-len(payloadMid)-len(payloadEnd)) + payloadEnd)

// payload returns the payload of message n.
func payload(n uint64) []byte {
	p := make([]byte, 0, PayloadBytes)
	p = fmt.Appendf(p, "%s%0*d", payloadHead, digits, n)
	return append(p, payloadTail...)
}

// numberOf validates a payload and returns its message number.
func numberOf(p []byte) (uint64, error) {
	rest, ok := bytes.CutPrefix(p, []byte(payloadHead))
	if !ok || len(rest) < digits || !bytes.Equal(rest[digits:], payloadTail) {
		return 0, fmt.Errorf("a payload was altered: %q", p)
	}
	n, err := strconv.ParseUint(string(rest[:digits]), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("a payload was altered: %w", err)
	}
	return n, nil
}
