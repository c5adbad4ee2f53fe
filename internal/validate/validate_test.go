package validate

import (
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"

	"errors"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// checkRefused checks that err matches both want and ErrInvalid.
func checkRefused(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) || !errors.Is(err, queue.ErrInvalid) {
		t.Errorf("got error %v, want %v", err, want)
	}
}

func TestMessageCheck(t *testing.T) {
	long := strings.Repeat("x", rules.MaxNameBytes)
	for _, m := range []queue.Message{
		{}, {ID: "a"}, {ID: long, Key: long}, {Key: "chat 42 \U0001f4ec"}, {IfExists: queue.Replace},
		{NotBefore: time.UnixMilli(0)}, {NotBefore: maxTime}, {NotBefore: time.Unix(1, 1)},
	} {
		if err := Message(m); err != nil {
			t.Errorf("%+v: %v", m, err)
		}
	}
	for _, c := range []struct {
		m    queue.Message
		want error
	}{
		{queue.Message{ID: "a/b"}, queue.ErrInvalid},
		{queue.Message{ID: long + "x"}, queue.ErrInvalid},
		{queue.Message{Key: long + "x"}, queue.ErrInvalid},
		{queue.Message{Key: "a\tb"}, queue.ErrInvalid},
		{queue.Message{Key: "\u009b"}, queue.ErrInvalid},
		{queue.Message{Key: "\xc3"}, queue.ErrInvalid},
		{queue.Message{IfExists: -1}, queue.ErrInvalid},
		{queue.Message{IfExists: queue.Replace + 1}, queue.ErrInvalid},
		{queue.Message{NotBefore: time.UnixMilli(0).Add(-1)}, queue.ErrInvalid},
		{queue.Message{NotBefore: maxTime.Add(1)}, queue.ErrInvalid},
	} {
		checkRefused(t, Message(c.m), c.want)
	}
}

func TestCheckedDefaults(t *testing.T) {
	if o, err := ClaimOptions(queue.ClaimOptions{}); err != nil || o != (queue.ClaimOptions{Max: 1, Lease: queue.DefaultLease}) {
		t.Errorf("claim: %+v, %v", o, err)
	}
	if o, err := LoadOptions(queue.LoadOptions{}); err != nil || o != (queue.LoadOptions{Lease: queue.DefaultLease}) {
		t.Errorf("load: %+v, %v", o, err)
	}
	if o, err := RetryOptions(queue.RetryOptions{}); err != nil || o != (queue.RetryOptions{MaxFailures: rules.DefaultMaxFailures}) {
		t.Errorf("retry: %+v, %v", o, err)
	}
	if o, err := ReleaseOptions(queue.ReleaseOptions{}); err != nil || o != (queue.ReleaseOptions{}) {
		t.Errorf("release: %+v, %v", o, err)
	}
	if o, err := FailOptions(queue.FailOptions{}); err != nil || o != (queue.FailOptions{}) {
		t.Errorf("fail: %+v, %v", o, err)
	}
	if o, err := ReapOptions(queue.ReapOptions{}); err != nil || o.Limit != rules.DefaultReapLimit || o.MaxExpiries != rules.DefaultMaxExpiries {
		t.Errorf("reap: %+v, %v", o, err)
	}
}

func TestCheckedKeepsExplicitValues(t *testing.T) {
	claim := queue.ClaimOptions{Max: rules.MaxClaim, Lease: time.Millisecond, Label: "worker 1", WithoutHolder: true}
	if o, err := ClaimOptions(claim); err != nil || o != claim {
		t.Errorf("claim: %+v, %v", o, err)
	}
	load := queue.LoadOptions{Lease: queue.NoDeadline, Label: "worker 1", WithoutHolder: true}
	if o, err := LoadOptions(load); err != nil || o != load {
		t.Errorf("load: %+v, %v", o, err)
	}
	retry := queue.RetryOptions{Delay: rules.MaxLease, MaxFailures: 1, Error: "no"}
	if o, err := RetryOptions(retry); err != nil || o != retry {
		t.Errorf("retry: %+v, %v", o, err)
	}
	fail := queue.FailOptions{Error: "no", As: "a.bad"}
	if o, err := FailOptions(fail); err != nil || o != fail {
		t.Errorf("fail: %+v, %v", o, err)
	}
	reap := queue.ReapOptions{Queues: []string{"a", "b/c"}, Limit: rules.MaxClaim, MaxExpiries: 1}
	if o, err := ReapOptions(reap); err != nil || o.Limit != rules.MaxClaim || o.MaxExpiries != 1 || !slices.Equal(o.Queues, reap.Queues) {
		t.Errorf("reap: %+v, %v", o, err)
	}
	if o, err := ReapOptions(queue.ReapOptions{Receipt: &queue.Receipt{Store: "s", Queue: "q", ID: "a", Generation: "g", Attempt: 1}}); err != nil || o.Receipt == nil {
		t.Errorf("reap: %+v, %v", o, err)
	}
}

func TestCheckedRefuses(t *testing.T) {
	long := strings.Repeat("x", rules.MaxNameBytes+1)
	for _, c := range []struct {
		what string
		err  func() error
		want error
	}{
		{"claim of -1", func() error { _, err := ClaimOptions(queue.ClaimOptions{Max: -1}); return err }, queue.ErrInvalid},
		{"claim of too many", func() error { _, err := ClaimOptions(queue.ClaimOptions{Max: rules.MaxClaim + 1}); return err }, queue.ErrInvalid},
		{"claim's label", func() error { _, err := ClaimOptions(queue.ClaimOptions{Label: long}); return err }, queue.ErrInvalid},
		{"claim's lease", func() error { _, err := ClaimOptions(queue.ClaimOptions{Lease: 1}); return err }, queue.ErrInvalid},
		{"load's label", func() error { _, err := LoadOptions(queue.LoadOptions{Label: "\x1b"}); return err }, queue.ErrInvalid},
		{"load's lease", func() error { _, err := LoadOptions(queue.LoadOptions{Lease: -2}); return err }, queue.ErrInvalid},
		{"retry's delay", func() error { _, err := RetryOptions(queue.RetryOptions{Delay: -1}); return err }, queue.ErrInvalid},
		{"retry's long delay", func() error { _, err := RetryOptions(queue.RetryOptions{Delay: rules.MaxLease + 1}); return err }, queue.ErrInvalid},
		{"release's delay", func() error { _, err := ReleaseOptions(queue.ReleaseOptions{Delay: -1}); return err }, queue.ErrInvalid},
		{"fail's name", func() error { _, err := FailOptions(queue.FailOptions{As: "a~b"}); return err }, queue.ErrInvalid},
		{"reap of -1", func() error { _, err := ReapOptions(queue.ReapOptions{Limit: -1}); return err }, queue.ErrInvalid},
		{"reap of too many", func() error { _, err := ReapOptions(queue.ReapOptions{Limit: rules.MaxClaim + 1}); return err }, queue.ErrInvalid},
		{"reap's queue", func() error { _, err := ReapOptions(queue.ReapOptions{Queues: []string{"a", ""}}); return err }, queue.ErrInvalid},
		{"reap of queues and a claim", func() error {
			_, err := ReapOptions(queue.ReapOptions{Queues: []string{"a"}, Receipt: &queue.Receipt{}})
			return err
		}, queue.ErrInvalid},
		{"wait's queue", func() error { return WaitOptions(queue.WaitOptions{Queues: []string{"a/"}}) }, queue.ErrInvalid},
		{"wait for a message of no queue", func() error { return WaitOptions(queue.WaitOptions{Message: "a"}) }, queue.ErrInvalid},
		{"wait for a message of two queues", func() error { return WaitOptions(queue.WaitOptions{Queues: []string{"a", "b"}, Message: "a"}) }, queue.ErrInvalid},
		{"wait for a message's name", func() error { return WaitOptions(queue.WaitOptions{Queues: []string{"a"}, Message: "a/b"}) }, queue.ErrInvalid},
	} {
		t.Run(c.what, func(t *testing.T) { checkRefused(t, c.err(), c.want) })
	}
	for _, o := range []queue.WaitOptions{{}, {Queues: []string{"a", "b"}}, {Queues: []string{"a"}, Message: "b", IgnoreScheduled: true}} {
		if err := WaitOptions(o); err != nil {
			t.Errorf("%+v: %v", o, err)
		}
	}
}

func TestCheckLease(t *testing.T) {
	for lease, want := range map[time.Duration]time.Duration{
		0: queue.DefaultLease, queue.NoDeadline: queue.NoDeadline, time.Millisecond: time.Millisecond, rules.MaxLease: rules.MaxLease,
	} {
		if got, err := Lease(lease); err != nil || got != want {
			t.Errorf("%s: got %s, %v, want %s", lease, got, err, want)
		}
	}
	for _, lease := range []time.Duration{queue.NoDeadline - 1, 1, time.Millisecond - 1, rules.MaxLease + 1} {
		_, err := Lease(lease)
		checkRefused(t, err, queue.ErrInvalid)
	}
}

func TestCheckCursor(t *testing.T) {
	for _, s := range []string{"", "\x00\n<&>\u2028", strings.Repeat("x", rules.MaxCursorBytes)} {
		if err := rules.CheckCursor(s); err != nil {
			t.Errorf("%q: %v", s, err)
		}
	}
	checkRefused(t, rules.CheckCursor(strings.Repeat("x", rules.MaxCursorBytes+1)), queue.ErrTooLarge)
	checkRefused(t, rules.CheckCursor("a\xff"), queue.ErrInvalid)
}

func TestCheckNamespace(t *testing.T) {
	for _, s := range []string{"", "a", "a/b.c"} {
		if err := rules.CheckNamespace(s); err != nil {
			t.Errorf("%q: %v", s, err)
		}
	}
	for _, s := range []string{"/", "a//b", "a/ack", "..", "a\n"} {
		checkRefused(t, rules.CheckNamespace(s), queue.ErrInvalid)
	}
}

func TestCutError(t *testing.T) {
	plain := strings.Repeat("x", rules.MaxErrorBytes)
	for _, c := range []struct{ in, want string }{
		{"", ""},
		{"smtp: 550\n\x00", "smtp: 550\n\x00"},
		{"a\xffb", "a\ufffdb"},
		{plain, plain},
		{plain + "y", plain},
		{plain[1:] + "é", plain[1:]},
		{plain[2:] + "é", plain[2:] + "é"},
		{plain[1:] + "\U0001f4ec", plain[1:]},
		{plain[3:] + "\U0001f4ec", plain[3:]},
		{plain[1:] + "\xff", plain[1:]}, // three bytes once it is valid
	} {
		got := rules.CutError(c.in)
		if got != c.want || len(got) > rules.MaxErrorBytes || !utf8.ValidString(got) {
			t.Errorf("%q of %d bytes: got %d bytes, want %d", c.in[max(0, len(c.in)-8):], len(c.in), len(got), len(c.want))
		}
		if rules.CutError(got) != got {
			t.Errorf("%q was truncated twice", got)
		}
	}
}
