package rules

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestCheckPayloadAccepts(t *testing.T) {
	for _, p := range []string{
		`null`, `true`, `false`, `0`, `-0`, `-0.0`, `1e400`, `-1E-400`, `0e+0`, `12.50e07`,
		`9007199254740993`, strings.Repeat("9", 400),
		`""`, `"a"`, `"\"\\\/\b\f\n\r\t"`, `"\u00e9\uD83D\uDE00"`, `"12345678"`, `"123456789\n"`,
		`"\ud800"`, `"\udc00\ud800"`, `"\u0000"`,
		"\"\u2028\u2029\"", "\"\x7f\"", `"é😀漢字"`, "\"\ufeff\"", "\"\ufffd\"", "\"\U0010ffff\"",
		`[]`, `{}`, `[[]]`, `[{}]`, `{"a":{}}`, `[1,2,3]`, `[ ]`, `{ }`, "[\n]",
		`{"a":1,"a":2}`, `{"":""}`, `{"a":[1,{"b":null}],"c":"d"}`,
		" \t\r\n[ 1 , 2 ] \t\r\n", ` "x" `,
		"{ \"b\":9007199254740993, \"a\":1.0, \"z\":-0, \"e\":1e400, \"s\":\"<a&b>\u2028\" }",
	} {
		if err := CheckPayload([]byte(p), DefaultMaxPayloadBytes, DefaultMaxPayloadDepth); err != nil {
			t.Errorf("%q: %v", p, err)
		}
	}
}

func TestCheckPayloadRefuses(t *testing.T) {
	const zeros = "\x00\x00"
	for _, p := range []string{
		"", " \n", "\ufeff{}", " \ufeff{}", zeros, `{}` + zeros,
		`1 2`, `{}{}`, `[]]`, `"a"b`, `x`, `NaN`,
		`Infinity`, `'a'`, "\v1", "\u00a01", `//c`, `tru`,
		`[nul]`, `falsy`, `True`, `truex`, `-`, `+1`,
		`.5`, `01`, `-01`, `1.`, `1.e1`, `1e`,
		`1e+`, `[1e-]`, `0x10`, `1_000`, `"`, `"abc`,
		`"12345678`, `"\`, `"\"`, `"\u12`, `"\u12"`, `"\u00g0"`,
		`"\x41"`, `"\'"`, `"\U0001F600"`, "\"a\nb\"", "\"0123456\x1f\"", "\"\x00\"",
		"\"a\xffb\"", "\"0123456\x80\"", "\"\xc0\xaf\"", "\"\xed\xa0\x80\"", "\"\xf4\x90\x80\x80\"", "\"\xe2\x82",
		"{\"\xff\":1}", "\xff", `[`, `[1`, `[1,`, `[,1]`,
		`[1,]`, `[1 2]`, `[1}`, `[1:2]`, `]`, `{`,
		`{"a"`, `{"a":`, `{"a":1`, `{"a":1,`, `{"a":}`, `{"a":]`,
		`{"a" 1}`, `{"a",1}`, `{a:1}`, `{1:2}`, `{,}`, `{"a":1,}`,
		`{"a":1 "b":2}`, `{"a":1]`, `}`, `[{]`,
	} {
		if err := CheckPayload([]byte(p), len(p), 8); !errors.Is(err, ErrInvalidPayload) {
			t.Errorf("%q: got %v, want ErrInvalidPayload", p, err)
		}
	}
}

func TestCheckPayloadReportsOffset(t *testing.T) {
	for p, at := range map[string]int{" ": 1, `[1 2]`: 3, `1 2`: 2, `{"a":`: 5, "\"é\xff\"": 3} {
		if err := CheckPayload([]byte(p), len(p), 8); !strings.Contains(fmt.Sprint(err), fmt.Sprintf("byte %d", at)) {
			t.Errorf("%q: got %v, want offset %d", p, err, at)
		}
	}
}

func TestCheckPayloadBounds(t *testing.T) {
	t.Run("size", func(t *testing.T) {
		p := []byte(`"12345"`)
		if err := CheckPayload(p, len(p), 0); err != nil {
			t.Errorf("at the bound: %v", err)
		}
		err := CheckPayload(p, len(p)-1, 0)
		if !errors.Is(err, ErrTooLarge) || !errors.Is(err, ErrInvalid) {
			t.Errorf("past the bound: error %v; want ErrTooLarge", err)
		}
		// The size is checked first.
		if err := CheckPayload([]byte("\xff\xff"), 1, 0); !errors.Is(err, ErrTooLarge) {
			t.Errorf("past the bound and invalid: error %v; want ErrTooLarge", err)
		}
	})

	t.Run("depth", func(t *testing.T) {
		for _, depth := range []int{1, 2, 512, MaxJSONDepth} {
			var p, end []byte
			for i := range depth {
				if i%2 == 0 {
					p, end = append(p, '['), append(end, ']')
				} else {
					p, end = append(p, `{"k":`...), append(end, '}')
				}
			}
			p = append(p, '1')
			deepest := bytes.LastIndexAny(p, "[{")
			for i := len(end) - 1; i >= 0; i-- {
				p = append(p, end[i])
			}
			if err := CheckPayload(p, len(p), depth); err != nil {
				t.Errorf("depth %d of %d: %v", depth, depth, err)
			}
			err := CheckPayload(p, len(p), depth-1)
			want := fmt.Sprintf("byte %d:", deepest)
			if !errors.Is(err, ErrInvalidPayload) || !strings.Contains(err.Error(), want) {
				t.Errorf("depth %d of %d: error %v; want ErrInvalidPayload with %q", depth, depth-1, err, want)
			}

			// Mismatch the innermost bracket.
			wrong := bytes.Clone(p)
			k := deepest + bytes.IndexAny(p[deepest:], "]}")
			wrong[k] ^= ']' ^ '}'
			if err := CheckPayload(wrong, len(p), depth); !errors.Is(err, ErrInvalidPayload) {
				t.Errorf("depth %d, wrong bracket: error %v; want ErrInvalidPayload", depth, err)
			}
		}
	})

	t.Run("a scalar has no depth", func(t *testing.T) {
		if err := CheckPayload([]byte(`"x"`), 10, 0); err != nil {
			t.Error(err)
		}
	})
}

// Errors are logged, so they must not contain the payload.
func TestCheckPayloadErrorKeepsPayloadOut(t *testing.T) {
	const secret = "hunter2"
	for _, p := range []string{
		secret, `"` + secret, `{"` + secret + `" 1}`, `["` + secret + `" "` + secret + `"]`, `"\` + secret + `"`, `"` + secret + "\xff\"",
	} {
		err := CheckPayload([]byte(p), DefaultMaxPayloadBytes, DefaultMaxPayloadDepth)
		if err == nil || strings.Contains(err.Error(), secret) {
			t.Errorf("%q: error %v", p, err)
		}
	}
}

// FuzzCheckPayload compares CheckPayload with encoding/json plus separate
// checks of depth and UTF-8.
func FuzzCheckPayload(f *testing.F) {
	for _, seed := range []string{
		``, ` `, `null`, `-0`, `1e400`, `01`, `1.`, `"\ud800"`, `"\u12"`, "\"\xff\"", "\"\xed\xa0\x80\"", "\ufeff{}",
		`{"a":1,"a":2}`, `[1,]`, `{"a":[{}]}`, `{"a" 1}`, `[[[[[[[[[[]]]]]]]]]]`, "\"0123456\n\"", " \t\r\n[ 1 , 2 ] \t\r\n",
	} {
		f.Add([]byte(seed), uint8(8))
	}
	f.Fuzz(func(t *testing.T, p []byte, maxDepth uint8) {
		err := CheckPayload(p, len(p), int(maxDepth))
		want := json.Valid(p) && utf8.Valid(p) && depthOf(p) <= int(maxDepth)
		if (err == nil) != want {
			t.Fatalf("%q with depth %d: error %v; want accepted %v", p, maxDepth, err, want)
		}
		if err != nil && !errors.Is(err, ErrInvalidPayload) {
			t.Fatalf("%q: error %v; want ErrInvalidPayload", p, err)
		}
		if len(p) > 0 && !errors.Is(CheckPayload(p, len(p)-1, int(maxDepth)), ErrTooLarge) {
			t.Fatalf("%q: not refused one byte past the bound", p)
		}
	})
}

// depthOf returns the nesting depth of valid JSON.
func depthOf(p []byte) int {
	depth, most, quoted := 0, 0, false
	for i := 0; i < len(p); i++ {
		switch c := p[i]; {
		case quoted && c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '[', c == '{':
			depth++
			most = max(most, depth)
		case c == ']', c == '}':
			depth--
		}
	}
	return most
}

func BenchmarkCheckPayload(b *testing.B) {
	for _, bench := range []struct{ name, payload string }{
		{"plain", `{"text":"` + strings.Repeat("plain text ", 6000) + `"}`},
		{"unicode", `{"text":"` + strings.Repeat("größer 漢字 😀 ", 3000) + `"}`},
		{"update", "[" + strings.Repeat(`{"update_id":9007199254740993,"message":{"text":"hi 👋","ok":true,"n":null}},`, 800) + "0]"},
	} {
		p := []byte(bench.payload)
		b.Run(bench.name, func(b *testing.B) {
			b.SetBytes(int64(len(p)))
			b.ReportAllocs()
			for b.Loop() {
				if err := CheckPayload(p, len(p), 8); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
