package rules

import (
	"fmt"
	"strings"
	"testing"
)

func TestSyntaxErrorsNameTheMistake(t *testing.T) {
	for text, want := range map[string]string{
		"\x00\x00": "NUL", `"secret\q"`: "invalid escape", "\"secret\n\"": "line break", `[1.e]`: "number",
		`{"secret" 1}`: "colon", `{"secret":1,}`: "extra comma", `[1,,2]`: "extra comma", "// secret\n1": "comment",
		`{"in string":1 "secret":2}`: "missing comma", `[1}`: "bracket", `{"secret":}`: "value",
		`{secret:1}`: "quotes", `'secret'`: "quotes", `{1:2}`: "quotes", `text`: "quotes",
	} {
		if got := fmt.Sprint(CheckJSON([]byte(text), MaxJSONDepth)); !strings.Contains(got, want) || strings.Contains(got, "secret") {
			t.Errorf("Check(%q) = %s, want %q and no quotation", text, got, want)
		}
	}
}
