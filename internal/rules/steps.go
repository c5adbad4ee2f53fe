package rules

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// This file defines the checkpoint that worker.Step and worker.Sleep write, and
// that the command and the dashboard display:
//
//	{"holdfast_steps":[
//	  {"name":"upload","attempt":1,"at":1798249351000,"result":{"etag":"9a0"}},
//	  {"name":"cool-off","attempt":1,"at":1798249351020,"until":1798252951020}
//	]}
//
// Steps are listed in the order in which they finished. Times are Unix
// milliseconds on the worker's clock, and are only displayed.

// A Step is a finished step, or a sleep that has begun.
type Step struct {
	Name    string          `json:"name"` // see StepName
	Attempt uint64          `json:"attempt"`
	At      int64           `json:"at"`               // when it finished, or the sleep began
	Result  json.RawMessage `json:"result,omitempty"` // of a step; it may be null
	Until   int64           `json:"until,omitempty"`  // planned end of a sleep
}

// stepPrefixBytes is how much of a name StepName keeps if it must shorten it.
const stepPrefixBytes = 64

// StepName returns the name under which a step is stored. Text of 1 to 128 bytes
// without control characters is stored as it is. Any other name becomes its
// first 64 bytes, cut between characters and with "?" for each control character
// or invalid byte, then "~" and the first 128 bits of its SHA-256 in hexadecimal.
//
// So two names are stored alike only if one is a copy of the other's stored form.
// Changing this function would make jobs in progress repeat their steps.
func StepName(name string) string {
	if name != "" && CheckText("name", name) == nil {
		return name
	}
	var prefix strings.Builder
	for rest := name; rest != ""; {
		r, size := utf8.DecodeRuneInString(rest)
		rest = rest[size:]
		if len(name)-len(rest) > stepPrefixBytes {
			break
		}
		if unicode.IsControl(r) || r == utf8.RuneError && size == 1 {
			r = '?'
		}
		prefix.WriteRune(r)
	}
	hash := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%s~%x", prefix.String(), hash[:16])
}

// IsSleep reports whether s records a sleep.
func (s Step) IsSleep() bool { return len(s.Result) == 0 }

type stepsCheckpoint struct {
	Steps []Step `json:"holdfast_steps"`
}

// IsSteps reports whether a checkpoint starts as EncodeSteps writes it. The
// engines use it to keep steps and other checkpoints from replacing each other.
func IsSteps(data []byte) bool { return bytes.HasPrefix(data, []byte(`{"holdfast_steps":`)) }

// ErrNotSteps is returned for a checkpoint in any other format.
var ErrNotSteps = errors.New("the checkpoint is not a list of steps")

// DecodeSteps returns the steps of a checkpoint, which may be empty.
func DecodeSteps(data []byte) ([]Step, error) {
	if len(data) == 0 {
		return nil, nil
	}
	var c stepsCheckpoint
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields() // EncodeSteps would drop them
	if !IsSteps(data) || decoder.Decode(&c) != nil || c.Steps == nil {
		return nil, ErrNotSteps
	}
	for _, s := range c.Steps {
		if s.Name == "" {
			return nil, ErrNotSteps
		}
	}
	return c.Steps, nil
}

// EncodeSteps returns the checkpoint for at least one step. It fails only if a
// result is not valid JSON.
func EncodeSteps(steps []Step) ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(stepsCheckpoint{steps})
	return bytes.TrimSpace(b.Bytes()), err
}
