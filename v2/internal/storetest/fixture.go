//go:build unix

package storetest

import (
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
)

// FlowTo returns a flow of three levels whose leaves a and b are in one queue.
func FlowTo(name string) queue.Flow {
	return queue.Flow{Queue: "roots", Message: Small("root"), Children: []queue.Flow{
		{Queue: "parents", Message: Small("parent"), Children: []queue.Flow{
			{Queue: name, Message: Small("a")}, {Queue: name, Message: Small("b")},
		}},
	}}
}

func EveryMinute(name string) queue.Periodic {
	return queue.Periodic{Queue: name, Name: "tick", Every: time.Minute, Message: queue.Message{Payload: []byte(`"tick"`)}}
}

var (
	WithEveryOption = queue.Message{
		ID: "unique", Payload: []byte(`1`), Unique: "https://example.com/1", UniqueFor: time.Minute,
		Retention: time.Minute, Group: "tenant 1", Priority: 7, Kind: "hook", Headers: map[string]string{"trace": "1"},
	}
	EverySetting = queue.ConfigureOptions{Retention: new(time.Minute), Concurrency: new(5), Rate: &queue.Rate{Count: 9, Per: time.Hour}, GroupConcurrency: new(2), GroupRate: &queue.Rate{Count: 3, Per: time.Minute}}
)

// WithFlow leaves the child a of a flow processing, and b pending.
func WithFlow(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
	Must(t, Second(s.Update(t.Context(), FlowTo("mail"))))
	MustClaim(t, s, "mail", queue.ClaimOptions{WithoutHolder: true})
}

// WithThree is a store with three pending messages in one object.
func WithThree(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
	Must(t, Second(s.EnqueueBatch(t.Context(), "mail", []queue.Message{Small("a"), Small("b"), Small("c")})))
}

// WithClaims leaves three claimed messages and a pending replacement for one.
func WithClaims(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
	WithThree(t, d, s)
	Must(t, Second(s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 3, Lease: queue.NoDeadline, Label: "w"})))
	Must(t, Second(s.Enqueue(t.Context(), "mail", queue.Message{ID: "a", Payload: []byte(`"newer"`), IfExists: queue.Replace})))
}

var BigPayload = []byte(`"` + strings.Repeat("x", disk.SmallPayload) + `"`)

// SizedMessage returns a message with a payload of size bytes.
func SizedMessage(id string, size int) queue.Message {
	return queue.Message{ID: id, Payload: []byte(`"` + strings.Repeat("x", size-2) + `"`)}
}

// ImportTime is the enqueue time of imported test messages.
var ImportTime = time.UnixMilli(1_700_000_000_123)

func ImportedMessage(id string, state filestore.ImportedState) filestore.Imported {
	return filestore.Imported{ID: id, Payload: []byte(`{"v1":"` + id + `","was":"` + state.String() + `"}`), State: state, Time: ImportTime}
}

func MustImport(t testing.TB, s *holdfast.Store, name string, x disk.Token, ms ...filestore.Imported) filestore.Import {
	t.Helper()
	i, err := filestore.Of(s).OpenImport(t.Context(), name, filestore.ImportToken(x))
	Must(t, err)
	if n, err := i.Add(t.Context(), ms...); err != nil || n != len(ms) {
		t.Fatalf("added %d of %d: %v", n, len(ms), err)
	}
	return i
}
