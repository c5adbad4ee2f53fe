//go:build unix

package display

import "testing"

func TestParagraph(t *testing.T) {
	for text, want := range map[string]string{
		"one two three":        "> one two\n  three\n",
		"a --very-long-flag b": "> a\n  --very-long-flag\n  b\n",
		"漢字 漢字":                "> 漢字\n  漢字\n",
		"a\u202e":              "> a\\u202e\n",
	} {
		if got := Paragraph("> ", text, 9); got != want {
			t.Errorf("Paragraph(%q) = %q, want %q", text, got, want)
		}
	}
}
