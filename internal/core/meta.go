package core

import (
	"cmp"
	"maps"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/validate"
	"example.com/holdfast/queue"
)

// Meta holds the fields that most messages do not have. Durations are
// milliseconds.
type Meta struct {
	Group     string            `json:"group,omitzero"`
	Kind      string            `json:"kind,omitzero"`
	Headers   map[string]string `json:"headers,omitzero"`
	Priority  int               `json:"priority,omitzero"`
	Retention int64             `json:"retention,omitzero"`
	Unique    string            `json:"unique,omitzero"`     // digest of the key
	UniqueFor int64             `json:"unique_for,omitzero"` // zero: only while it is live
	Awaited   bool              `json:"awaited,omitzero"`    // by WaitOutcome
	Cancelled bool              `json:"cancelled,omitzero"`  // while it was leased

	// Doubtful marks a failed message that a salvage could not prove unfinished.
	Doubtful bool `json:"doubtful,omitzero"`

	// Damaged marks a message that a claim has failed because its payload or
	// checkpoint was damaged. Reprocessing removes the mark.
	Damaged bool `json:"damaged,omitzero"`

	// NotAfter is the time from which no attempt may start. BootNotAfter is the
	// same time on the boot clock of the enqueue, if the engine has one.
	NotAfter     int64  `json:"not_after,omitzero"`
	BootID       string `json:"boot,omitzero"`
	BootNotAfter int64  `json:"boot_not_after,omitzero"`
	TTL          int64  `json:"ttl,omitzero"` // only in a periodic record

	// UnhandledSince is the first of the latest releases for lack of a handler.
	UnhandledSince int64 `json:"unhandled_since,omitzero"`

	Checkpoint        *Payload `json:"checkpoint,omitzero"`
	UncountedExpiries uint64   `json:"uncounted_expiries,omitzero"` // before the checkpoint last changed
	EarlierFailures   uint64   `json:"earlier_failures,omitzero"`   // before the checkpoint last changed
	Snoozes           uint64   `json:"snoozes,omitzero"`            // since the checkpoint last changed

	Migrations uint64 `json:"migrations,omitzero"` // how often Migrate has replaced the payload

	// Of a child in a flow.
	Parent   queue.Ref `json:"parent,omitzero"`
	Position int       `json:"position,omitzero"`
	Optional bool      `json:"optional,omitzero"`

	// Of a parent.
	Children       int  `json:"children,omitzero"`
	LiveChildren   int  `json:"live_children,omitzero"`
	FailedChildren int  `json:"failed_children,omitzero"` // required ones that can be reprocessed
	LostChild      bool `json:"lost_child,omitzero"`      // a required one expired, or was cancelled or purged
}

var noMeta Meta

// meta returns m.Meta for reading. It is never nil.
func (m *Message) meta() *Meta { return cmp.Or(m.Meta, &noMeta) }

// edited returns a copy of m with an edited copy of its Meta.
func (m *Message) edited(edit func(*Meta)) *Message {
	changed := *m
	changed.Meta = new(*m.meta())
	edit(changed.Meta)
	return &changed
}

// newMeta adds the options of a prepared message to x, which holds its place in
// a flow. It returns nil if there is nothing to store.
func newMeta(in queue.Message, x Meta) *Meta {
	plain := in.Group == "" && in.Kind == "" && len(in.Headers) == 0 && in.Priority == 0 && in.Retention == 0 && in.Unique == ""
	inFlow := x.Children != 0 || x.Parent.ID != ""
	expires := in.TTL != 0 || !in.NotAfter.IsZero() // the caller stores that
	if plain && !inFlow && !expires {
		return nil
	}
	x.Group = in.Group
	x.Kind = in.Kind
	x.Priority = in.Priority
	x.Retention = millis(in.Retention)
	x.Unique = in.Unique
	x.UniqueFor = millis(in.UniqueFor)
	if len(in.Headers) > 0 {
		x.Headers = maps.Clone(in.Headers)
	}
	return new(x)
}

// isRoot reports whether x belongs to the root of a flow.
func (x *Meta) isRoot() bool { return x.Children > 0 && x.Parent.ID == "" }

func (x *Meta) valid() bool {
	switch {
	case x == nil:
		return true
	case x.Priority < 0 || x.Priority > rules.MaxPriority || rules.CheckText("group", x.Group) != nil:
		return false
	case x.Retention < 0 || x.UniqueFor < 0 || x.NotAfter < 0 || x.TTL < 0:
		return false
	case x.Checkpoint != nil && !x.Checkpoint.valid():
		return false
	case x.Migrations > MaxNumber:
		return false
	case x.Position < 0 || x.LiveChildren < 0 || x.FailedChildren < 0:
		return false
	case x.LiveChildren+x.FailedChildren > x.Children || x.Children >= rules.MaxFlowMessages:
		return false
	case x.Parent == queue.Ref{}:
		return true
	}
	return validate.Ref(x.Parent) == nil && x.Parent.Generation != ""
}
