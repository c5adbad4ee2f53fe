//go:build unix

package disk

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func sampleOwner() Owner {
	return Owner{
		Token: namedToken("owner").String(), PID: 4711, Host: "phone", Boot: "6f1c2a34-0d1e-4c55-9a77-2d1b8f0e9c11",
		Since: time.Date(2026, 1, 2, 3, 4, 5, 678e6, time.UTC),
	}
}

func TestOwnerRecordRoundTrip(t *testing.T) {
	token := namedToken("owner").String()
	for _, o := range []Owner{
		sampleOwner(),
		{Token: token, Since: time.UnixMilli(0).UTC()},
		{Token: token, PID: 1<<31 - 1, Since: time.UnixMilli(253402300799999).UTC(), Uncertain: true},
		{Token: token, PID: 1, Host: "é😀\"\\<\u2028", Boot: "\x00\n\t \ufffd", Since: time.UnixMilli(1).UTC()},
	} {
		b := EncodeOwner(o)
		if len(b) != RecordSize {
			t.Fatalf("a record of %d bytes", len(b))
		}
		if got, blank := DecodeOwner(b); got != o || blank {
			t.Errorf("got %+v, blank %v; want %+v", got, blank, o)
		}
	}
}

// A torn record must not decode as blank or as another owner.
func FuzzDecodeOwner(f *testing.F) {
	good := EncodeOwner(sampleOwner())
	f.Add(good)
	f.Add([]byte(BlankRecord))
	f.Add(append([]byte(BlankRecord[:30]), good[30:]...))
	f.Fuzz(func(t *testing.T, b []byte) {
		switch o, blank := DecodeOwner(b); {
		case blank && string(b) != BlankRecord:
			t.Fatalf("%q decoded as the blank record", b)
		case o.Token == "" && o != (Owner{}):
			t.Fatalf("%q decoded as a partial owner: %+v", b, o)
		case o.Token != "" && string(EncodeOwner(o)) != string(b):
			t.Fatalf("%q encodes again as %q", b, EncodeOwner(o))
		}
	})
}

// Long fields are truncated to keep the record's size fixed.
func TestOwnerRecordIsTruncated(t *testing.T) {
	var texts []string
	for _, piece := range []string{"h", "é", "\x00", "\"", "\xff", "😀"} {
		for _, n := range []int{0, 1, 16, 63, 64, 65, 600} {
			texts = append(texts, strings.Repeat(piece, n), "a"+strings.Repeat(piece, n))
		}
	}
	for i := range len(texts) * len(texts) {
		o := sampleOwner()
		o.PID = 1<<31 - 1
		o.Host = texts[i/len(texts)]
		o.Boot = texts[i%len(texts)]
		b := EncodeOwner(o)
		got, blank := DecodeOwner(b)
		switch {
		case len(b) != RecordSize:
			t.Fatalf("a record of %d bytes: %q", len(b), b)
		case got.Token != o.Token || blank || !got.Since.Equal(o.Since):
			t.Fatalf("got %+v, blank %v", got, blank)
		case !strings.HasPrefix(strings.ToValidUTF8(o.Host, "\ufffd"), got.Host) || !utf8.ValidString(got.Host):
			t.Fatalf("host %q of %q", got.Host, o.Host)
		case len(o.Host) <= 64 && utf8.ValidString(o.Host) && !strings.Contains(o.Host, "\x00") && got.Host != o.Host && len(o.Boot) <= 64:
			t.Fatalf("host %q was needlessly truncated to %q", o.Host, got.Host)
		}
	}
}

func TestOwnerRecordRefusals(t *testing.T) {
	good := string(EncodeOwner(sampleOwner()))
	if o, blank := DecodeOwner([]byte(BlankRecord)); o != (Owner{}) || !blank || len(BlankRecord) != RecordSize {
		t.Errorf("the blank record: got %+v, %v", o, blank)
	}
	late := sampleOwner()
	late.Since = time.Date(12345, 1, 1, 0, 0, 0, 0, time.UTC)
	swap := func(old, new string) string { return strings.Replace(good, old, new, 1) }
	for name, text := range map[string]string{
		"empty":                     "",
		"cut":                       good[:RecordSize-1],
		"truncated object":          good[:100],
		"too long":                  good + " ",
		"blank without its newline": strings.Repeat(" ", RecordSize),
		"blank and short":           BlankRecord[1:],
		"blank and long":            " " + BlankRecord,
		"blank but for one byte":    "x" + BlankRecord[1:],
		"zeros":                     string(make([]byte, RecordSize)),
		"half blanked":              BlankRecord[:40] + good[40:],
		"half written":              good[:40] + BlankRecord[40:],
		"no newline":                good[:RecordSize-1] + " ",
		"something in the padding":  good[:RecordSize-2] + "x\n",
		"a tab in the padding":      good[:RecordSize-2] + "\t\n",
		"space inside":              swap(`"pid":4711`, `"pid": 4711`)[:RecordSize-1] + "\n",
		"leading zero":              swap(`"pid":4711`, `"pid":0471`),
		"pid out of range":          swap(`"pid":4711,"host":"phone"`, `"pid":99999999999,"host":""`)[:RecordSize-1] + "\n",
		"case":                      swap(`"owner"`, `"Owner"`),
		"unknown field":             swap(`"host"`, `"hose"`),
		"token":                     swap(sampleOwner().Token[:1], "1"),
		"time in another zone":      swap(`678Z`, `678z`),
		"invalid date":              swap(`2026-01-02`, `2026-02-30`),
		"decimal comma":             swap(`05.678Z`, `05,678Z`),
		"a year of five digits":     string(EncodeOwner(late)),
		"neither true nor false":    swap(`false`, `maybe`),
		"unnecessary escape":        swap(`phone"`, `\u0070"`)[:RecordSize-1] + "\n",
		"array":                     "[]" + BlankRecord[2:],
		"leading space":             " " + good[:RecordSize-2] + "\n",
	} {
		if text == good {
			t.Errorf("%s: the case changes nothing", name)
		}
		if o, blank := DecodeOwner([]byte(text)); o != (Owner{}) || blank {
			t.Errorf("%s: got %+v, blank %v; want an owner that cannot be read", name, o, blank)
		}
	}
}
