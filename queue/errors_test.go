package queue

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

// all is every sentinel of the package.
var all = map[string]error{
	"ErrInvalid": ErrInvalid, "ErrInvalidPayload": ErrInvalidPayload,
	"ErrInvalidReceipt": ErrInvalidReceipt, "ErrTooLarge": ErrTooLarge, "ErrDuplicate": ErrDuplicate, "ErrFull": ErrFull,
	"ErrNotFound": ErrNotFound, "ErrLeased": ErrLeased, "ErrDamaged": ErrDamaged,
	"ErrLost": ErrLost, "ErrStale": ErrStale, "ErrGone": ErrGone, "ErrMigrated": ErrMigrated,
	"ErrFailedExists": ErrFailedExists, "ErrNotFailed": ErrNotFailed, "ErrInFlight": ErrInFlight,
	"ErrUncertain": ErrUncertain, "ErrIncomplete": ErrIncomplete, "ErrClosed": ErrClosed,
}

// is checks that err matches the named sentinels and no others.
func is(t *testing.T, err error, names ...string) {
	t.Helper()
	want := map[string]bool{}
	for _, name := range names {
		if all[name] == nil {
			t.Fatalf("no sentinel %s", name)
		}
		want[name] = true
	}
	for name, sentinel := range all {
		if got := errors.Is(err, sentinel); got != want[name] {
			t.Errorf("%v: is %s: %v; want %v", err, name, got, want[name])
		}
	}
}

func TestSentinels(t *testing.T) {
	wraps := map[string]string{
		"ErrInvalidPayload": "ErrInvalid", "ErrInvalidReceipt": "ErrInvalid", "ErrTooLarge": "ErrInvalid",
		"ErrStale": "ErrLost", "ErrGone": "ErrLost",
	}
	for name, err := range all {
		if parent, ok := wraps[name]; ok {
			is(t, err, name, parent)
		} else {
			is(t, err, name)
		}
	}
}

func TestLostError(t *testing.T) {
	stale := &LostError{Queue: "inbox", ID: "a", Attempt: 1, Current: 2, Reason: "claimed again", Err: ErrStale}
	gone := &LostError{Queue: "inbox", ID: "a", Attempt: 1, Reason: "acked", Err: ErrGone}
	is(t, stale, "ErrStale", "ErrLost")
	is(t, gone, "ErrGone", "ErrLost")

	for err, want := range map[*LostError]string{
		stale: "attempt 2",
		gone:  "acked",
	} {
		mentions(t, err, "inbox/a", "attempt 1", want)
		var lost *LostError
		if !errors.As(fmt.Errorf("ack: %w", err), &lost) || lost != err {
			t.Errorf("%v: errors.As returned %v", err, lost)
		}
	}
}

// mentions checks that the text of err includes each fact.
func mentions(t *testing.T, err error, facts ...string) {
	t.Helper()
	for _, fact := range facts {
		if !strings.Contains(fmt.Sprint(err), fact) {
			t.Errorf("error %q does not mention %q", err, fact)
		}
	}
}

func TestDamagedError(t *testing.T) {
	err := &DamagedError{Queue: "inbox", ID: "a", FailedName: "a~g", Reason: "short by 3 bytes"}
	is(t, err, "ErrDamaged")
	mentions(t, err, "inbox/a", err.Reason, err.FailedName)
	var damaged *DamagedError
	if !errors.As(fmt.Errorf("load: %w", err), &damaged) || damaged != err {
		t.Errorf("errors.As returned %v", damaged)
	}
}

func TestBatchError(t *testing.T) {
	err := &BatchError{Refused: []Refusal{
		{Index: 3, Err: fmt.Errorf("inbox/a is pending: %w", ErrDuplicate)},
		{Index: 7, Err: fmt.Errorf("payload of 9 bytes: at most 8: %w", ErrTooLarge)},
	}}
	is(t, err, "ErrDuplicate", "ErrTooLarge", "ErrInvalid")
	mentions(t, err, "index 3", "inbox/a")
	var batch *BatchError
	if !errors.As(fmt.Errorf("enqueue: %w", err), &batch) || batch != err {
		t.Errorf("errors.As returned %v", batch)
	}

	empty := &BatchError{}
	is(t, empty)
	if empty.Error() == "" {
		t.Errorf("text %q", empty)
	}

	// A struct inside a batch is found too.
	inner := &LostError{Err: ErrGone}
	var lost *LostError
	if !errors.As(&BatchError{Refused: []Refusal{{Err: inner}}}, &lost) || lost != inner {
		t.Errorf("errors.As on a batch returned %v", lost)
	}
}

func TestUncertainError(t *testing.T) {
	err := &UncertainError{
		Revision: 7, Commit: "c",
		Result: Enqueued{Queue: "inbox", ID: "a"},
		Err:    fmt.Errorf("sync: %w", io.ErrShortWrite),
	}
	is(t, err, "ErrUncertain")
	if !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("%v does not unwrap to its cause", err)
	}
	mentions(t, err, "revision 7", "short write")
	var uncertain *UncertainError
	if !errors.As(fmt.Errorf("enqueue: %w", err), &uncertain) || uncertain != err {
		t.Errorf("errors.As returned %v", uncertain)
	}

	// The refusal is uncertain too, so errors.Is must not match it.
	refused := &UncertainError{Refused: ErrDuplicate, Err: io.ErrShortWrite}
	is(t, refused, "ErrUncertain")

	// One without a cause is still uncertain.
	is(t, &UncertainError{}, "ErrUncertain")
	is(t, &IncompleteError{Err: ErrClosed}, "ErrIncomplete", "ErrClosed")
}
