package core

// Removing returns the queues that have an unfinished removal.
func (tx *Tx) Removing() (names []string) {
	for key, record := range tx.scan(queueTable+" ", end(queueTable+" ")) {
		if record.(Queue).Removal != "" {
			name, _ := splitKey(key)
			names = append(names, name)
		}
	}
	return names
}

// Relocate makes the engine store again those payloads of a record that are
// still in object, and returns how many there were. key is a [Ref.Record], and
// read returns a payload's verified bytes. Nothing else about a message
// changes, so its receipt stays valid.
func (tx *Tx) Relocate(key, object string, read func(*Payload) ([]byte, error)) (moved int) {
	relocate := func(m *Message) *Message {
		if m == nil || m.Payload.Object != object {
			return m
		}
		data, err := read(m.Payload)
		abortIf(err)
		changed := *m
		changed.Payload = newPayload(data)
		moved++
		return &changed
	}
	record, _ := get[any](tx, key)
	switch old := record.(type) {
	case Slot:
		set(tx, key, old, Slot{relocate(old.Pending), relocate(old.Claimed)})
	case Failed:
		changed := old
		changed.Message = relocate(old.Message)
		set(tx, key, old, changed)
	}
	return moved
}
