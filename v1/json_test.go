//go:build unix

package holdfast

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The layout of JSON.stringify(value, null, 2); the numbers and keys are the caller's.
func TestLayout(t *testing.T) {
	for _, c := range []struct{ name, in, want string }{
		{"null", `null`, `null`},
		{"true", ` true `, `true`},
		{"false", "\tfalse\r\n", `false`},
		{"empty object", `{ }`, `{}`},
		{"empty array", "[\n]", `[]`},
		{"empty string", `""`, `""`},
		{"object", `{"a":1,"b":2}`, "{\n  \"a\": 1,\n  \"b\": 2\n}"},
		{"array", `[1,2]`, "[\n  1,\n  2\n]"},
		{"nested", `{"a":[{},[],{"b":[1]}]}`, "{\n  \"a\": [\n    {},\n    [],\n    {\n      \"b\": [\n        1\n      ]\n    }\n  ]\n}"},
		{"spaces everywhere", " { \"a\" : [ 1 , \t2 ] ,\n\"b\":null } ", "{\n  \"a\": [\n    1,\n    2\n  ],\n  \"b\": null\n}"},
		{"order and number of keys", `{"b":1,"a":2,"b":3,"1":4,"0":5}`, "{\n  \"b\": 1,\n  \"a\": 2,\n  \"b\": 3,\n  \"1\": 4,\n  \"0\": 5\n}"},
		{"numbers", `[9007199254740993,1.0,-0,1e400,1E+2,0.10,-1.5e-3]`,
			"[\n  9007199254740993,\n  1.0,\n  -0,\n  1e400,\n  1E+2,\n  0.10,\n  -1.5e-3\n]"},
		{"a number at the end", `-12.5e1`, `-12.5e1`},
		{"unescaped characters", `"<a&b>` + "\u2028\u2029\u007f\u00e9\U0001f600" + `"`, `"<a&b>` + "\u2028\u2029\u007f\u00e9\U0001f600" + `"`},
		{"unnecessary escapes", `"\/\u0041\u003c\u00e9\u2028\u007f\ud83d\ude00"`, `"/A<` + "\u00e9\u2028\u007f\U0001f600" + `"`},
		{"required escapes", `"\"\\\b\f\n\r\t"`, `"\"\\\b\f\n\r\t"`},
		{"numeric escapes", `"\u0022\u005c\u0008\u000C\u000a\u000D\u0009"`, `"\"\\\b\f\n\r\t"`},
		{"other control characters", `"\u0000\u001F\u000b"`, `"\u0000\u001f\u000b"`},
		{"a lone surrogate", `"\uD800 \udc00x\uD83D"`, `"\ud800 \udc00x\ud83d"`},
		{"surrogates in the wrong order", `"\ude00\ud83d"`, `"\ude00\ud83d"`},
		{"a surrogate before a pair", `"\ud83d\ud83d\ude00"`, `"\ud83d` + "\U0001f600" + `"`},
		{"a surrogate before another escape", `"\ud83d\n\ud83d\u0041"`, `"\ud83d\n\ud83dA"`},
		{"a replacement character", `"\ufffd"`, "\"\ufffd\""},
		{"keys", `{"\u0041\/\ud800":{"":1}}`, "{\n  \"A/\\ud800\": {\n    \"\": 1\n  }\n}"},
		{"brackets in strings", `["]","}",",",":","{\"a\":[1]}"]`, "[\n  \"]\",\n  \"}\",\n  \",\",\n  \":\",\n  \"{\\\"a\\\":[1]}\"\n]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			in := []byte(c.in)
			got, err := layout("x.json", in, 1<<20)
			if err != nil || string(got) != c.want {
				t.Fatalf("got %q, %v; want %q", got, err, c.want)
			}
			if string(in) != c.in {
				t.Errorf("the payload became %q", in)
			}
			again, err := layout("x.json", got, int64(len(got)))
			if err != nil || !bytes.Equal(again, got) {
				t.Errorf("reformatted: %q, %v", again, err)
			}
			if _, err := layout("x.json", in, int64(len(got))-1); !errors.Is(err, ErrTooLarge) {
				t.Errorf("one byte too many: %v", err)
			}
		})
	}
}

func TestLayoutRefuses(t *testing.T) {
	for _, c := range []struct{ name, in, wantText string }{
		{"nothing", "", ""},
		{"white space", " \n", ""},
		{"cut", `{"a":1`, ""},
		{"two values", "1 2", ""},
		{"a trailing comma", `[1,]`, ""},
		{"a comment", `[1] // x`, ""},
		{"a word", `undefined`, ""},
		{"NaN", `NaN`, ""},
		{"a leading zero", `01`, ""},
		{"a leading plus", `+1`, ""},
		{"a single quote", `'a'`, ""},
		{"a control character", "\"\x01\"", ""},
		{"an unknown escape", `"\x"`, ""},
		{"half an escape", `"\u12"`, ""},
		{"a byte order mark", "\xef\xbb\xbf1", ""},
		{"a surrogate in UTF-8", "\"\xed\xa0\x80\"", "UTF-8"},
		{"invalid UTF-8", "\"\xff\"", "UTF-8"},
		{"an overlong form", "\"\xc0\xaf\"", "UTF-8"},
		{"a form feed", "\f1", ""},
		{"a no-break space", "\u00a01", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, limit := range []int64{1 << 20, 0} {
				got, err := layout("x.json", []byte(c.in), limit)
				wantError(t, "layout", err, ErrInvalidJSON, "x.json", c.wantText)
				if got != nil {
					t.Errorf("got both %q and an error", got)
				}
			}
			wantError(t, "check", checkJSON("x.json", []byte(c.in)), ErrInvalidJSON, "x.json", c.wantText)
		})
	}
}

func TestJSONErrorsNameFileDefectAndPosition(t *testing.T) {
	for text, facts := range map[string][]string{
		"":                         {"empty"},
		`{"secret":`:               {"truncated", "byte 10"},
		"{\n\"secret\" 1}":         {"syntax", "byte 11", "line 2"},
		`"secret" 2`:               {"extra data", "byte 9"},
		"\"secret\xff\"":           {"UTF-8", "byte 7"},
		"\ufeff1":                  {"byte order mark"},
		strings.Repeat("[", 10001): {"nested", "byte 10000"},
	} {
		s, d := newTestStore(t, variant{Auto, HardLink})
		_, enqueueErr := s.Enqueue(t.Context(), "m1", []byte(text))
		mustDo(t, os.WriteFile(d.at("m1.json"), []byte(text), 0o600))
		_, loadErr := s.Load(t.Context(), "m1", nil)
		batch, err := s.LoadPending(t.Context(), nil)
		if err != nil || len(batch.Skipped) != 1 {
			t.Fatalf("LoadPending = %+v, %v, want one skipped entry", batch, err)
		}
		for call, err := range map[string]error{"Enqueue": enqueueErr, "Load": loadErr, "LoadPending": batch.Skipped[0].Err} {
			wantError(t, call, err, ErrInvalidJSON, append(facts, "m1.")...)
			if strings.Contains(fmt.Sprint(err), "secret") {
				t.Errorf("%s: %q quotes the entry", call, err)
			}
		}
	}
}

// Deep nesting must not expand far beyond the size limit.
func TestLayoutOfDepth(t *testing.T) {
	const depth = 9000
	deep := []byte(strings.Repeat("[", depth) + strings.Repeat("]", depth))
	if _, err := layout("x.json", deep, 1<<16); !errors.Is(err, ErrTooLarge) {
		t.Errorf("got %v, want %v", err, ErrTooLarge)
	}
	w := writer{in: deep, limit: 1 << 16}
	w.value(0)
	if most := 1<<16 + 4*len(deep); len(w.out) > most {
		t.Errorf("produced %d bytes, want at most %d", len(w.out), most)
	}
	got, err := layout("x.json", []byte(`[[[]]]`), 1<<16)
	if err != nil || string(got) != "[\n  [\n    []\n  ]\n]" {
		t.Errorf("got %q, %v", got, err)
	}
}

// jsonTokens tokenizes text, preserving number literals.
func jsonTokens(t testing.TB, text []byte) (tokens []string) {
	t.Helper()
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return tokens
		}
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		tokens = append(tokens, fmt.Sprintf("%T %v", token, token))
	}
}

// Load returns the stored bytes, whichever program wrote them.
func TestEnqueueLayout(t *testing.T) {
	s, d := newTestStore(t, variant{Auto, HardLink})
	payload := `{ "b":9007199254740993, "a":1.0, "z":-0, "e":1e400, "s":"<a&b>` + "\u2028" + `" }`
	want := "{\n  \"b\": 9007199254740993,\n  \"a\": 1.0,\n  \"z\": -0,\n  \"e\": 1e400,\n  \"s\": \"<a&b>\u2028\"\n}"
	mustEnqueue(t, s, "a", payload)
	if got := listFiles(t, d.queue); got != "a.json "+want {
		t.Errorf("the file is %q, want %q", got, want)
	}
	mustDo(t, s.Ack(t.Context(), wantLoad(t, s, "a", want)))
	mustWrite(t, d.at("a.json"), payload) // another program's layout stays its own
	wantLoad(t, s, "a", payload)
}

func TestEnqueueRefuses(t *testing.T) {
	d := newTestDirs(t)
	s := d.open(t, variant{Auto, HardLink}, Options{MaxEntryBytes: 10})
	mustEnqueue(t, s, "a", `"12345678"`)
	before := d.tree(t)
	for payload, want := range map[string]error{`"123456789"`: ErrTooLarge, `[1,2,3]`: ErrTooLarge, `[1`: ErrInvalidJSON, "": ErrInvalidJSON} {
		id, err := s.Enqueue(t.Context(), "a", []byte(payload))
		wantError(t, payload, err, want, "a.json")
		if id != "" {
			t.Errorf("%s: got both the ID %q and an error", payload, id)
		}
		if payload != "" && strings.Contains(err.Error(), payload) {
			t.Errorf("%q reveals the payload", err)
		}
	}
	wantUnchanged(t, before, d.tree(t))
}

// An omitted ID becomes a UUID; later ones sort after earlier ones.
func TestEnqueueID(t *testing.T) {
	s, d := newTestStore(t, variant{Auto, HardLink})
	last := ""
	for range 5 {
		id, err := s.Enqueue(t.Context(), "", []byte(`1`))
		if err != nil || len(id) != 36 || id[14] != '7' || id <= last {
			t.Fatalf("got %q, %v after %q", id, err, last)
		}
		last = id
		wantLoad(t, s, id, "1")
	}
	if got := strings.Count(listFiles(t, d.queue), processingSuffix); got != 5 {
		t.Errorf("%d claims, want 5", got)
	}
}

// Enqueue replaces special files without following them. On a directory it
// fails and cleans up.
func TestEnqueueOverStrays(t *testing.T) {
	eachVariant(t, func(t *testing.T, w variant) {
		s, d := newTestStore(t, w)
		target := filepath.Join(t.TempDir(), "target")
		mustWrite(t, target, `"not ours"`)
		mustDo(t, os.Symlink(target, d.at("a.json")), os.Mkdir(d.at("b.json"), 0o700))
		mustEnqueue(t, s, "a", `1`)
		if text, err := os.ReadFile(target); err != nil || string(text) != `"not ours"` {
			t.Errorf("the symlink's target holds %s, %v", text, err)
		}
		before := d.tree(t)
		if _, err := s.Enqueue(t.Context(), "b", []byte(`2`)); err == nil {
			t.Error("enqueued over a directory")
		}
		wantUnchanged(t, before, d.tree(t))
		wantLoad(t, s, "a", "1")
	})
}
