//go:build unix

package storetest

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
)

func MustDump(t testing.TB, s *holdfast.Store) string {
	got, err := DumpStore(s)
	Must(t, err)
	return got
}

// OtherNamespace is the only non-default failed namespace that DumpStore lists.
const OtherNamespace = "aside"

// DumpStore describes a store without its tokens, revisions and probe queue.
func DumpStore(s *holdfast.Store) (string, error) {
	ctx := context.Background()
	var b strings.Builder
	status, err := s.Status(ctx, queue.StatusOptions{})
	if err != nil {
		return "", err
	}
	settings, err := filestore.Of(s).Settings(ctx)
	if err != nil {
		return "", err
	}
	fmt.Fprintf(&b, "settings %+v\n", settings)
	var names []string
	for name := range status.Queues {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		if name == "probe" {
			continue
		}
		fmt.Fprintf(&b, "queue %s %+v\n", name, status.Queues[name])
		cursor, err := s.Cursor(ctx, name)
		if err != nil {
			return "", err
		}
		fmt.Fprintf(&b, "  cursor %q\n", cursor)
		page, err := s.List(ctx, name, queue.ListOptions{State: queue.Live})
		if err != nil {
			return "", err
		}
		for _, e := range page.Entries {
			shown, err := s.Show(ctx, e.Ref())
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&b, "  %s\n", describe(shown))
		}
	}
	for _, space := range []string{"", OtherNamespace} {
		failed, err := s.List(ctx, "", queue.ListOptions{Namespace: new(space)})
		if err != nil {
			return "", err
		}
		for _, e := range failed.Entries {
			x, err := s.Show(ctx, e.Ref())
			if err != nil {
				return "", err
			}
			fmt.Fprintf(&b, "failed %s %s from %s: %s\n", space, x.FailedName, x.Queue, describe(x))
		}
	}
	lines, err := DumpNotes(s)
	return b.String() + strings.Join(lines, ""), err
}

var generationToken = regexp.MustCompile(`[a-z2-7]{26}\.`)

// DumpNotes describes the notes, periodic messages, groups, rate windows and optional
// message fields. It reads the records, because no call shows an expired note.
func DumpNotes(s *holdfast.Store) (lines []string, _ error) {
	add := func(key string, value any) {
		if text := JSONOf(value); text != "null" {
			lines = append(lines, generationToken.ReplaceAllString(key+" "+text+"\n", "GEN."))
		}
	}
	err := Inside(s).Read(context.Background(), func(_ *disk.Handles, tx *core.Tx) error {
		return tx.Tables.Scan("", "~", func(key string, record any) bool {
			switch r := record.(type) {
			case core.OutcomeNote:
				retained := core.EditMessages(r, portableContents).(core.OutcomeNote).Message
				r.Message = nil
				add(key, r)
				add(key+" retains", retained)
				for m := range core.Refs(key, record) {
					add(key+" retains", withoutLocation(m.Meta))
				}
				return true
			case core.Note, core.Periodic, core.Group:
				add(key, r)
			case core.Queue:
				add(key, r.Window)
			}
			for m := range core.Refs(key, record) {
				add(key, withoutLocation(m.Meta))
				if m.Lease != nil && m.Lease.Progress != "" {
					add(key, m.Lease.Progress)
				}
			}
			return true
		})
	})
	slices.Sort(lines)
	return lines, err
}

var historyLine = regexp.MustCompile(`(?m)^note \S+ (history:|\S+ retains ).*\n`)

// WithoutHistory removes from a dump what a commit on a full disk leaves out:
// attempts and the contents of finished messages.
func WithoutHistory(dump string) string { return historyLine.ReplaceAllString(dump, "") }

// withoutLocation omits where the checkpoint is stored, which differs between runs.
func withoutLocation(x *core.Meta) *core.Meta {
	if x == nil || x.Checkpoint == nil {
		return x
	}
	portable := *x
	portable.Checkpoint = &core.Payload{Size: x.Checkpoint.Size}
	return &portable
}

// portableContents leaves out where a retained message's contents are stored.
func portableContents(m *core.Message) {
	m.Payload = &core.Payload{Size: m.Payload.Size, Sum: m.Payload.Sum}
	m.Meta = nil // DumpNotes adds it separately
}

func describe(e queue.Entry) string {
	payload := string(e.Payload)
	if len(payload) > 40 {
		payload = fmt.Sprintf("%s… (%d bytes, %08x)", payload[:20], len(payload), disk.Checksum(e.Payload))
	}
	if e.Checkpoint != nil {
		payload += " checkpoint=" + string(e.Checkpoint)
	}
	return fmt.Sprintf("%s %s %s seq=%d attempts=%d uncounted=%d expiries=%d back=%q deadline=%d label=%q fence=%d key=%q error=%q %s",
		e.ID, e.State, e.NotBefore.UTC(), e.Seq, e.Attempts, e.Uncounted, e.Expiries, e.Returned, e.Deadline.UnixMilli(), e.Label, e.Fence, e.Key, e.Error, payload)
}
