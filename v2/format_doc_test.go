//go:build unix

package holdfast

import (
	"os"
	"strings"
	"testing"
)

// docExample gives a file of the worked example in docs/format-v2.md: the fenced
// block that names it, with the newline at its end.
func docExample(t *testing.T, file string) []byte {
	t.Helper()
	doc, err := os.ReadFile("../docs/format-v2.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, ok := strings.Cut(string(doc), "\n```json "+file+"\n")
	text, _, closed := strings.Cut(rest, "\n```\n")
	if !ok || !closed {
		t.Fatalf("docs/format-v2.md has no example of %s", file)
	}
	return []byte(text + "\n")
}

// The example that a second implementation would be tried on must be true.
//PORT func TestDocumentedExample(t *testing.T) {
//PORT 	same := func(file string, want []byte) {
//PORT 		t.Helper()
//PORT 		if got := docExample(t, file); !bytes.Equal(got, want) {
//PORT 			t.Errorf("%s in docs/format-v2.md\n got %s\nwant %s", file, got, want)
//PORT 		}
//PORT 	}
//PORT 	want := sampleState()
//PORT 	same("state.json", encodeState(nil, want))
//PORT 	same("format.json", encodeFormat(want.store))
//PORT 	same("payload.json of several", []byte(sampleObject+"\n"))
//PORT
//PORT 	store, err := decodeFormat(docExample(t, "format.json"), formatFile)
//PORT 	if err != nil {
//PORT 		t.Fatal(err)
//PORT 	}
//PORT 	got, err := decodeState(docExample(t, "state.json"), stateFile, store)
//PORT 	if err != nil {
//PORT 		t.Fatal(err)
//PORT 	}
//PORT 	if !reflect.DeepEqual(got, want) {
//PORT 		t.Error("the example decodes to something else than what was encoded")
//PORT 	}
//PORT
//PORT 	// The lock's record stands in the text without its padding.
//PORT 	record := bytes.TrimSuffix(docExample(t, ".state-transfer.lock"), []byte("\n"))
//PORT 	record = append(record, strings.Repeat(" ", 511-len(record))+"\n"...)
//PORT 	if owner, blank := decodeRecord(record); owner != sampleOwner() || blank {
//PORT 		t.Errorf("the lock's record reads as %+v, blank %v", owner, blank)
//PORT 	}
//PORT
//PORT 	// The objects hold what the references say.
//PORT 	objects := map[token][]byte{
//PORT 		namedToken("object 1"): bytes.TrimSuffix(docExample(t, "payload.json of several"), []byte("\n")),
//PORT 		namedToken("object 2"): bytes.TrimSuffix(docExample(t, "payload.json of one"), []byte("\n")),
//PORT 	}
//PORT 	checked := 0
//PORT 	got.refs(func(_, id string, r *ref) bool {
//PORT 		if object, ok := objects[r.object]; ok {
//PORT 			payload := object[r.off : r.off+r.size]
//PORT 			if sum := crc32.Checksum(payload, crc32.MakeTable(crc32.Castagnoli)); sum != r.sum {
//PORT 				t.Errorf("%s: %q has checksum %08x, its reference says %08x", id, payload, sum, r.sum)
//PORT 			}
//PORT 			checked++
//PORT 		}
//PORT 		return true
//PORT 	})
//PORT 	if checked != 4 {
//PORT 		t.Errorf("%d payloads of the example were checked, want 4", checked)
//PORT 	}
//PORT }
