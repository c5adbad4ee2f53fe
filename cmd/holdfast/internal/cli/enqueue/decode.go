//go:build unix

package enqueue

import (
	"cmp"
	"errors"
	"maps"
	"time"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/wire"
	"example.com/holdfast/queue"
)

// formOf converts the flags to the defaults of a JSON message. It leaves out
// UniqueFor, which is valid only for messages with a unique key.
func formOf(m queue.Message) wire.Message {
	millis := func(d time.Duration) int64 { return (d + time.Millisecond - 1).Milliseconds() }
	return wire.Message{
		Template: wire.Template{
			ID: m.ID, Key: m.Key, Priority: m.Priority, RetentionMS: millis(m.Retention), Kind: m.Kind, Headers: maps.Clone(m.Headers),
			Group: m.Group, TTLMS: millis(m.TTL),
		},
		NotBefore: wire.OrNull(m.NotBefore), DelayMS: millis(m.Delay), IfExists: m.IfExists.String(), Unique: m.Unique,
		NotAfter: wire.OrNull(m.NotAfter),
	}
}

// decodeMessage decodes one line of --envelope.
func decodeMessage(text []byte, defaults queue.Message) (queue.Message, error) {
	form := formOf(defaults)
	if err := wire.Decode(text, &form); err != nil {
		return queue.Message{}, err
	}
	m, err := form.Value()
	if m.Unique != "" {
		m.UniqueFor = cmp.Or(m.UniqueFor, defaults.UniqueFor)
	}
	return m, err
}

// decodeFlow decodes the input of --flow. The defaults apply to the root.
func decodeFlow(text []byte, name string, defaults queue.Message) (queue.Flow, error) {
	form := wire.Flow{Queue: name, Message: formOf(defaults)}
	if err := wire.Decode(text, &form); err != nil {
		return queue.Flow{}, err
	}
	if form.Queue != name {
		return queue.Flow{}, clierr.Usagef("the root of the flow has the queue %q, but the command names %q", form.Queue, name)
	}
	f, err := form.Value()
	f.Message.UniqueFor = cmp.Or(f.Message.UniqueFor, defaults.UniqueFor)
	return f, err
}

// nameJSONField rewrites a queue.FieldError in terms of the JSON input.
func nameJSONField(err error) error {
	bad, ok := errors.AsType[*queue.FieldError](err)
	if !ok {
		return err
	}
	text, field := wire.Reword(err)
	return clierr.Wrapf(&queue.FieldError{Field: field, Reason: bad.Reason, Err: bad.Err}, "%s", text)
}
