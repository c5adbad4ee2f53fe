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
	relocate := func(p *Payload) *Payload {
		if p.Object != object {
			return p
		}
		data, err := read(p)
		abortIf(err)
		moved++
		return newPayload(data)
	}
	old, _ := get[any](tx, key)
	changed := EditMessages(old, func(m *Message) { m.mapPayloads(relocate) })
	if moved > 0 {
		tx.write(key, old, changed)
	}
	return moved
}
