//go:build unix

package disk

import (
	"strings"
	"testing"
)

func TestTempNames(t *testing.T) {
	tok := namedToken("temp")
	if got, want := StateTemp(tok), ".state-"+tok.String()+".tmp"; got != want {
		t.Errorf("stateTemp: got %q, want %q", got, want)
	}
}

func TestIsTemp(t *testing.T) {
	text := namedToken("temp").String()
	for name, want := range map[string]bool{
		".state-" + text + ".tmp":         true,
		".reserve-" + text + ".tmp":       false,
		".state.json0":                    true,
		".format.json9223372036854775807": true,

		"":                            false,
		".":                           false,
		NamespaceDir:                  false,
		FormatFile:                    false,
		StateFile:                     false,
		ObjectsDir:                    false,
		HoldersDir:                    false,
		ReserveFile:                   false,
		LockFile:                      false,
		PayloadFile:                   false,
		text:                          false,
		".state-.tmp":                 false,
		".state-" + text:              false,
		".state-" + text + "x":        false,
		"state-" + text + ".tmp":      false,
		"x.state-" + text + ".tmp":    false,
		".state-" + text + ".tmp.tmp": false,
		".state-" + text + "a.tmp":    false,
		".state-" + text[1:] + ".tmp": false,
		".state-" + strings.ToUpper(text) + ".tmp": false,
		".state-" + text[:TokenChars-1] + "b.tmp":  false, // spare bits
		".state-" + text[:TokenChars-1] + "1.tmp":  false,
		".state-../../" + text[6:] + ".tmp":        false,
		".object-" + text + ".tmp":                 false,
		".state.json":                              false,
		".format.json":                             false,
		".state.json-1":                            false,
		".state.json12345678901234567890":          false, // 20 digits
		".state.json12x":                           false,
		".state.json１":                             false,
		"state.json1":                              false,
		".reserve1":                                false,
		"..state.json1":                            false,
		".state.json1\n":                           false,
		".state-transfer.lock1":                    false,
		strings.Repeat(".state-"+text+".tmp", 2):   false,
	} {
		if got := IsTemp(name); got != want {
			t.Errorf("isTemp(%q): got %v, want %v", name, got, want)
		}
	}
}
