package history

import (
	"bytes"
	"fmt"
	"strconv"
)

// Payload returns the test payload for an ID. Enqueue uses version 0, and
// ReplacePayload later ones.
func Payload(id string, version int) []byte {
	v := ""
	if version != 0 {
		v = `"v":` + strconv.Itoa(version) + `, `
	}
	return []byte(`{ ` + v + `"id":"` + id + `", "n":9007199254740993, "s":"😀 <&> \u2028" }`)
}

// versionOf returns a payload's version, or an error if any byte is wrong.
func versionOf(id string, payload []byte) (int, error) {
	version := 0
	if rest, found := bytes.CutPrefix(payload, []byte(`{ "v":`)); found {
		number, _, _ := bytes.Cut(rest, []byte(`,`))
		version, _ = strconv.Atoi(string(number)) // the comparison below catches an error
	}
	if !bytes.Equal(payload, Payload(id, version)) {
		return 0, fmt.Errorf("the payload of %s is %q", id, payload)
	}
	return version, nil
}
