package core

import (
	"strconv"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// AppendJSON appends what json.Marshal returns for s. Nearly every record that a
// busy store encodes is a slot, and this is several times as fast as reflection.
// A test fails if a field of Message, Payload or Lease is missing here.
func (s Slot) AppendJSON(text []byte) ([]byte, error) {
	e := encoder{text: text}
	e.raw(`{"pending":`)
	e.message(s.Pending)
	e.raw(`,"claimed":`)
	e.message(s.Claimed)
	e.raw(`}`)
	return e.text, e.err
}

// encoder builds JSON text. Each member ends with a comma, and endObject replaces
// the last one.
type encoder struct {
	text []byte
	err  error
}

func (e *encoder) message(m *Message) {
	if m == nil {
		e.raw(`null`)
		return
	}
	e.raw(`{`)
	e.string(`"gen":`, m.Generation)
	e.uint(`"seq":`, m.Seq)
	e.string(`"state":`, string(m.State))
	e.payload(m.Payload)
	e.int(`"at":`, m.EnqueuedAt)
	e.optionalInt(`"due":`, m.NotBefore)
	e.optionalInt(`"delayed_at":`, m.DelayedAt)
	e.optionalString(`"key":`, m.Key)
	e.optionalUint(`"attempts":`, m.Attempts)
	e.optionalUint(`"uncounted":`, m.Uncounted)
	e.optionalUint(`"expiries":`, m.Expiries)
	e.optionalString(`"error":`, m.LastError)
	e.optionalString(`"returned":`, m.Returned)
	if m.Meta != nil {
		e.value(`"meta":`, m.Meta)
	}
	if m.Lease != nil {
		e.lease(m.Lease)
	}
	e.endObject()
}

func (e *encoder) payload(p *Payload) {
	e.raw(`"payload":{`)
	e.optionalString(`"object":`, p.Object)
	e.optionalInt(`"offset":`, p.Offset)
	e.int(`"size":`, p.Size)
	e.uint(`"sum":`, uint64(p.Sum))
	e.endObject()
	e.raw(`,`)
}

func (e *encoder) lease(l *Lease) {
	e.raw(`"lease":{`)
	e.optionalInt(`"deadline":`, l.Deadline)
	e.optionalString(`"boot":`, l.BootID)
	e.optionalInt(`"boot_deadline":`, l.BootDeadline)
	e.optionalInt(`"at":`, l.RenewedAt)
	e.optionalString(`"holder":`, l.Holder)
	e.optionalString(`"label":`, l.Label)
	e.optionalString(`"progress":`, l.Progress)
	e.uint(`"fence":`, l.Fence)
	e.optionalInt(`"since":`, l.ClaimedAt)
	e.optionalInt(`"advanced":`, l.AdvancedAt)
	e.endObject()
	e.raw(`,`)
}

func (e *encoder) raw(text string) { e.text = append(e.text, text...) }

func (e *encoder) endObject() { e.text[len(e.text)-1] = '}' }

func (e *encoder) value(name string, v any) {
	text, err := json.Marshal(v)
	if err != nil {
		e.err = err
	}
	e.raw(name)
	e.text = append(append(e.text, text...), ',')
}

func (e *encoder) string(name, s string) {
	text, err := jsontext.AppendQuote(append(e.text, name...), s)
	if err != nil {
		e.err = err
	}
	e.text = append(text, ',')
}

func (e *encoder) int(name string, n int64) {
	e.raw(name)
	e.text = append(strconv.AppendInt(e.text, n, 10), ',')
}

func (e *encoder) uint(name string, n uint64) {
	e.raw(name)
	e.text = append(strconv.AppendUint(e.text, n, 10), ',')
}

func (e *encoder) optionalString(name, s string) {
	if s != "" {
		e.string(name, s)
	}
}

func (e *encoder) optionalInt(name string, n int64) {
	if n != 0 {
		e.int(name, n)
	}
}

func (e *encoder) optionalUint(name string, n uint64) {
	if n != 0 {
		e.uint(name, n)
	}
}
