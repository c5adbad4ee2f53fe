package rules

import (
	"strings"
	"testing"
)

// Stored journals depend on these forms.
func TestStepName(t *testing.T) {
	stored := map[string]string{
		"":                       "~e3b0c44298fc1c149afbf4c8996fb924",
		"a\nb\u0085":             "a?b?~fb90b97a3db241544bdf79d2faf34cd0",
		"\xff\xed\xa0\x80\ufffd": "????\ufffd~b70f329226c3cafa5b06c0252e995c36",
		strings.Repeat("n", 129): strings.Repeat("n", 64) + "~0bf2917cc7e3d671a8cb2cea35cfffbc",
		strings.Repeat("€", 43):  strings.Repeat("€", 21) + "~c05c7144dde675c0b9392efb3d07afc3",
	}
	for _, name := range []string{"a", "-x", " ", "\u200b\ufffd", strings.Repeat("n", 128)} {
		stored[name] = name
	}
	for name, want := range stored {
		if got := StepName(name); got != want {
			t.Errorf("StepName(%q) = %q, want %q", name, got, want)
		}
		// "holdfast step" shortens a name before the worker does.
		if got := StepName(want); got != want {
			t.Errorf("StepName(%q) = %q, want it unchanged", want, got)
		}
	}
}
