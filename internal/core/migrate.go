package core

import (
	"context"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// A migration is two operations with the caller's function between them. The
// first reads the payload and its version, and the second replaces the payload if
// it still has that version.

// payloadVersion identifies one payload of a generation. It does not depend on the
// bytes, which a migration may restore, nor on their location, which a garbage
// collection may change.
type payloadVersion struct {
	Migrations uint64

	// Nonce is set only by a state machine on a server. If a failover loses a
	// migration, the next one reaches the same count with another nonce.
	Nonce string
}

type versionedPayload struct {
	Payload []byte
	Version payloadVersion
}

// Migrate implements queue.Store.
func (s *Client) Migrate(ctx context.Context, r queue.Receipt, f func(payload []byte) ([]byte, error)) error {
	if f == nil {
		return invalidField("f", "is nil")
	}
	old, err := read(ctx, s, rules.CheckReceipt(r), call("beginMigration", r), func(tx *Tx) (versionedPayload, error) {
		return tx.beginMigration(r)
	})
	if err != nil {
		return err
	}
	payload, err := f(old.Payload)
	if err != nil || payload == nil {
		return err
	}
	op := &Op{Kind: Grow}
	payload, err = s.preparePayload(op, payload)
	if err != nil {
		return err
	}
	op.Call = call("commitMigration", r, old.Version, payload)
	_, err = run(ctx, s, op, func(tx *Tx) (struct{}, error) {
		return struct{}{}, tx.commitMigration(r, old.Version, payload)
	}, nil)
	return err
}

func (tx *Tx) beginMigration(r queue.Receipt) (versionedPayload, error) {
	m, err := tx.Claimed(r)
	if err != nil {
		return versionedPayload{}, err
	}
	payload, damage := tx.payloadOf(r.Queue, r.ID, m.Payload)
	if damage != "" {
		return versionedPayload{}, cannotMigrate(r.Queue, r.ID, damage)
	}
	return versionedPayload{payload, payloadVersion{Migrations: m.meta().Migrations}}, nil
}

func (tx *Tx) commitMigration(r queue.Receipt, read payloadVersion, payload []byte) error {
	q, s, err := tx.claimed(r)
	switch {
	case err != nil:
		return err
	case s.Claimed.meta().Migrations != read.Migrations:
		return migrated(r.Queue, r.ID)
	case read.Migrations == MaxNumber:
		return exhausted("the number of migrations", MaxNumber)
	}
	m := s.Claimed.edited(func(x *Meta) { x.Migrations++ })
	m.Payload = newPayload(payload)
	q.putSlot(r.ID, s, Slot{s.Pending, m})
	return nil
}
