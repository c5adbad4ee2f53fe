//go:build unix

package consume

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/queue"
)

// An abbreviated receipt must identify exactly one claim.
func TestShortReceiptsIdentifyOneClaim(t *testing.T) {
	s := clitest.NewStore(t)
	var receipts []string
	for i, q := range []string{"a", "a", "b/c", "b/c"} {
		s.Must("enqueue", q, "1", "--id", fmt.Sprint("m", i))
		receipts = append(receipts, clitest.Decode[clitest.ClaimLine](t, s.Must("claim", q, "--json", "--lease", "none")).Receipt)
	}
	r := receipts[0]
	store, rest, _ := strings.Cut(r, ":")
	end := r[strings.LastIndexByte(r, ':')-10:] // 8 of the token, .0 and :1
	before := clitest.TreeOf(t, s.Dir)
	for _, command := range [][]string{{"ack"}, {"release"}, {"fail", "--error", "x"}} {
		for _, short := range []string{
			"1", ":1", "0:1", ".0:1", end[1:], end[3:], // too little of the token
			store, store + ":a", store + ":a:m0", store + ":a:m0:", // prefixes
			strings.TrimSuffix(r, ":1"), strings.TrimSuffix(r, "1"), // the attempt is cut off
			end + "0", end[:10] + ":2", end[:10] + ":01", end[:10] + ":0", end[:10] + ":+1", // another attempt, or none
			"zzzzzzzz.0:1", "nonsense", "", "other:" + rest,
		} {
			s.Refused(clierr.ExitUsage, "invalid_receipt", append(command, short)...)
		}
	}
	got := s.Run("ack", store+":a:m0")
	if !strings.HasSuffix(got.Err, "; run: holdfast ls a --dir "+s.Dir+"\n") {
		t.Errorf("no hint: %q", got.Err)
	}
	if after := clitest.TreeOf(t, s.Dir); len(after) != len(before) || len(clitest.Lines(s.Must("ls", "a", "--json"))) != 2 {
		t.Error("a rejected receipt settled a message")
	}

	if got := s.Must("ls", "a"); !strings.Contains(got, "  "+end+"\n") {
		t.Errorf("ls does not show the short receipt %s: %q", end, got)
	}
	s.Must("ack", end)
	s.Must("ack", receipts[1][len(receipts[1])-20:])
	s.Must("release", receipts[2][5:]) // only the store ID is abbreviated
	s.Must("fail", receipts[3][len(store)+1:], "--error", "x")
	s.Refused(clierr.ExitRefused, "gone", "ack", r)            // a whole receipt is used as it is
	s.Refused(clierr.ExitUsage, "invalid_receipt", "ack", end) // abbreviations match only current leases
}

// A late worker's short receipt does not settle the claim that came after its own.
func TestLateShortReceiptSettlesNothing(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1", "--id", "m")
	late := clitest.Decode[clitest.ClaimLine](t, s.Must("claim", "chat", "--json", "--lease", "none")).Receipt
	now := clitest.Decode[clitest.ClaimLine](t, s.Must("load", "chat", "m", "--json", "--lease", "none")).Receipt
	s.Refused(clierr.ExitUsage, "invalid_receipt", "ack", late[len(late)-12:])
	if e := clitest.Decode[display.EntryLine](t, s.Must("ls", "chat", "--json")); e.Receipt != now {
		t.Errorf("the message was settled: %+v", e)
	}
	s.Must("ack", now[len(now)-12:])
}

// A receipt's prefix can resemble a suffix: here the ID looks like a
// generation, and the generation's first character like an attempt.
func TestReceiptPrefixIsRejected(t *testing.T) {
	const whole = "s:q:abcdefgh.0:2zzzzzzzzzzzzzzzzzzzzzzzzz.0:1"
	l := &leaseFinder{s: &clitest.AckStore{}, listed: true, texts: []string{whole}}
	if r, err := l.find(t.Context(), "s:q:abcdefgh.0:2"); !errors.Is(err, queue.ErrInvalidReceipt) {
		t.Errorf("got %v, %v", r, err)
	}
	if r, err := l.find(t.Context(), whole[len(whole)-12:]); err != nil || r.String() != whole {
		t.Errorf("got %v, %v", r, err)
	}
}
