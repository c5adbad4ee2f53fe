package ops

import (
	"testing"

	"example.com/holdfast/queue"
)

func TestGrouping(t *testing.T) {
	// The errors of one row share a group, and no two rows do.
	rows := [][]string{
		{"", " \n"},
		{"HTTP 429 for user 17", "HTTP 429 for user 500\nbody", "HTTP 429 for user u_9f", "HTTP 429 for user ann@example.com"},
		{"HTTP 500 for user 17"},
		{"status=429"}, {"status=500"}, {`{"error_code":403}`}, {`{"error_code":400}`},
		{"exit status 1"}, {"exit status 2"}, {"SQLSTATE 23505"}, {"SQLSTATE 40P01"}, {"550 rejected"}, {"451 rejected"},
		{"POST https://a.example/u/1?x=y: 502", "POST http://b.example/: 502"}, {"POST https://a.example/: 404"},
		{"server returned 503"}, {"server returned 401"},
		{"error: 17 rows are invalid", "error: 3 rows are invalid"},
		{"timed out after 1m3.5s", "timed out after 250ms", "timed out after 17µs"},
		{"dial tcp 10.0.0.1:443: refused", "dial tcp [::1]:80: refused", "dial tcp db.internal:5432: refused"},
		{"dial tcp 10.0.0.1:443: i/o timeout"},
		{"lookup a.example.com: no such host", "lookup mail.example.org: no such host"},
		{"order 018f3c1e-7b2a-7c3d-8e4f-0a1b2c3d4e5f.", "order deadbeef.", "order 1,024.", "order -3.", "order welcome-ann."},
		{"open /spool/cat.jpg: denied", "open /spool/dog.jpg: denied"},
		{"expired 2026-01-02T03:04:05Z", "expired 2025-11-12T13:14:15.5+02:00"},
		{`missing field "user.name"`}, {`missing field "user.email"`},
		{"child parts/left failed: no", "child parts/right failed: no"},
		{"Traceback (most recent call last):\n  File a\nKeyError: 'to'\n"}, {"Traceback (most recent call last):\n  File a\nTimeoutError"},
		{"Traceback (most recent call last):\n  File a\n    run()\npsycopg2.errors.UniqueViolation\nDETAIL: x"},
		{"Traceback (most recent call last):\n  File a\n    run()\npsycopg2.errors.DiskFull\nDETAIL: x"},
		{"child q/a failed: Traceback (most recent call last):\n  File a\nTimeoutError"},
		{"exit status 1: starting\nTraceback:\n  File a\nOSError: x\n\nTraceback:\n  File b\nBusy\nbye", "exit status 1: ut off\n  File b\nBusy"},
		{"exit status 1: /a.js:1\nf()\n^\n\nTypeError: no f\n    at g {\n}\n\nNode.js v20.1.2", "exit status 1: TypeError: no f"},
		{"exit status 1: /a.js:1\nf()\n^\n\nError [ERR_X]: no\n    at g\n\nNode.js v20.1.2"},
		{"exit status 2: starting\npanic: nil map\n\ngoroutine 1 [running]:\nmain.main()\n\t/a.go:1", "exit status 2: panic: nil map"},
		{"exit status 1: sending to ann\nquota exceeded", "exit status 1: sending to bob\nquota exceeded\n  see the log"},
		{"exit status 1: sending to ann\nno such user"}, {"exit status 1\nno such user"},
		{"exit status 1: % Total\ncurl: (7) no\nupload failed"}, {"exit status 1: % Total\ncurl: (6) no\nupload failed"},
		{"the handler panicked: index [3]\ngoroutine 1", "the handler panicked: index [4]\nmain.f()"},
		{"HTTP 400: {\n \"error\": \"expired\"\n}"}, {"HTTP 400: {\n \"error\": \"declined\"\n}"},
		{"ffmpeg failed: exit status 1\n/a: No space left"}, {"ffmpeg failed: exit status 1\n/a: Invalid data"},
		{"no user @bob", "no user @ann", "no user req_AfRtvVNXdPDpOX"},
		{"smtp: 550 5.1.1 <a@example.com>", "smtp: 550 5.1.1 b@example.com"}, {"smtp: 550 5.7.1 <a@example.com>"},
		{"value is <nil>"}, {"value is 7"},
		{"ORA-00942"}, {"ORA-00001"}, {"Error 1062"}, {"Error 1213"}, {"code 131026"}, {"code 131047"},
		{"INV-00942: unpaid", "INV-00001: unpaid", "cus_NffrFeUfNVHib: unpaid"},
		{"read cat.JPG: EOF", "read in/dog.webp: EOF", "read /猫/a%20b?c=d: EOF"},
		{"timeout:user:17", "timeout:user:18"}, {"denied:user:17"},
		{"用户17不存在", "用户18不存在"}, {"用户17余额不足"},
	}
	seen := map[string]string{}
	for _, row := range rows {
		pattern := func(text string) string { return Pattern(queue.Entry{ID: "welcome-ann", Error: text}) }
		id := patternID(pattern(row[0]))
		if other, ok := seen[id]; ok {
			t.Errorf("%q and %q share a group", row[0], other)
		}
		seen[id] = row[0]
		for _, text := range row {
			for _, shown := range []string{pattern(row[0]), Headline(text)} {
				if !(Filter{Text: shown}).matcher()(queue.Entry{ID: "welcome-ann", Error: text}) {
					t.Errorf("a search for %q misses %q", shown, text)
				}
			}
			if patternID(pattern(text)) != id {
				t.Errorf("%q has the pattern %q, want %q", text, pattern(text), pattern(row[0]))
			}
		}
	}
}
