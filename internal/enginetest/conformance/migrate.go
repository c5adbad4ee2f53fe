package conformance

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"example.com/holdfast/queue"
)

var migrateCases = []testCase{
	{"only the payload changes", migrateOnlyPayload},
	{"an invalid result is refused", migrateInvalid},
	{"the function gives up", migrateGivesUp},
	{"another migration commits first", migrateOvertaken},
	{"other changes are no conflict", migrateBesideOtherChanges},
	{"the receipt is lost", migrateLost},
	{"concurrent migrations lose no update", migrateConcurrently},
}

// migrateAround makes a migration whose function calls during, and then returns
// the payload "late".
func (s *fixture) migrateAround(r queue.Receipt, during func()) error {
	return s.Store.Migrate(s.ctx, r, func([]byte) ([]byte, error) {
		during()
		return []byte(`"late"`), nil
	})
}

func migrateOnlyPayload(s *fixture) {
	const migrated = ` {"v" : 2} `
	s.puts(mail, "a", "b")
	d := s.take(mail, "a")
	before := s.entry(mail, "a")
	s.migrate(d.Receipt, migrated)
	after := s.entry(mail, "a")
	equal(s, "payload", string(after.Payload), migrated)
	after.Payload = before.Payload
	after.PayloadBytes = before.PayloadBytes
	after.Location = before.Location
	equal(s, "the rest of the entry", entryLine(after), entryLine(before))
	s.wantCounters(mail, queue.Counters{Enqueued: 2, Claimed: 1})

	s.release(d.Receipt, 0)
	d = s.take(mail, "a") // it keeps its position
	equal(s, "payload", string(d.Payload), migrated)
	equal(s, "attempt", d.Attempt(), 2)

	s.put(mail, "a", ifExists(queue.Replace), withPayload(`"newer"`))
	payload := []byte(`"before"`)
	s.must(s.Store.Migrate(s.ctx, d.Receipt, func(old []byte) ([]byte, error) {
		equal(s, "argument", string(old), migrated)
		return payload, nil
	}))
	copy(payload, "xxxxxxxx") // the store must have copied it
	s.fail(d.Receipt, "no")
	equal(s, "payload", string(s.showFailed("a").Payload), `"before"`)
	equal(s, "payload of the newer generation", string(s.entry(mail, "a").Payload), `"newer"`)
}

func migrateInvalid(s *fixture) {
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	for _, c := range []struct {
		payload string
		want    error
	}{
		{"", queue.ErrInvalidPayload}, {"{", queue.ErrInvalidPayload}, {"\"\xff\"", queue.ErrInvalidPayload},
		{nested(s.MaxPayloadDepth + 1), queue.ErrInvalidPayload}, {blank(s.MaxPayloadBytes + 1), queue.ErrTooLarge},
	} {
		s.refuses(c.want, func() error { return s.Store.Migrate(s.ctx, r, to(c.payload)) })
	}
	s.refuses(queue.ErrInvalid, func() error { return s.Store.Migrate(s.ctx, r, nil) })
	s.ack(r)
}

func migrateGivesUp(s *fixture) {
	s.put(mail, "a")
	r := s.take(mail, "a").Receipt
	before := s.snapshot()
	s.must(s.Store.Migrate(s.ctx, r, func(old []byte) ([]byte, error) {
		clear(old) // it must be a copy
		return nil, nil
	}))

	failure := errors.New("unknown version")
	equal(s, "error", s.Store.Migrate(s.ctx, r, func([]byte) ([]byte, error) { return []byte("1"), failure }), failure)

	func() {
		defer func() { equal[any](s, "panic", recover(), failure) }()
		s.must(s.migrateAround(r, func() { panic(failure) }))
	}()

	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	s.is(s.Store.Migrate(ctx, r, func([]byte) ([]byte, error) {
		cancel()
		return []byte("1"), nil
	}), context.Canceled)

	s.unchanged(before)
	equal(s, "payload", string(s.entry(mail, "a").Payload), string(payloadOf("a")))
	s.ack(r)
}

func migrateOvertaken(s *fixture) {
	s.put(mail, "a", withPayload(`"A"`))
	r := s.take(mail, "a").Receipt
	for _, others := range [][]string{{`"A"`}, {`"B"`, `"A"`}, {`"B"`}} {
		err := s.migrateAround(r, func() {
			for _, payload := range others {
				s.migrate(r, payload)
			}
		})
		if !errors.Is(err, queue.ErrMigrated) || errors.Is(err, queue.ErrLost) {
			s.Fatalf("after migrations to %s: got %v, want only ErrMigrated", others, err)
		}
		equal(s, "payload", string(s.entry(mail, "a").Payload), others[len(others)-1])
	}
	s.migrate(r, `"again"`)
	s.ack(r)
}

func migrateBesideOtherChanges(s *fixture) {
	s.puts(mail, "a", "b")
	ds := s.takes(mail, 2, "a b")
	r := ds[0].Receipt
	s.must(s.migrateAround(r, func() {
		s.migrate(ds[1].Receipt, "2")
		s.must(s.Store.Migrate(s.ctx, r, func([]byte) ([]byte, error) { return nil, nil }))
		s.saveCheckpoint(r, `"half"`)
		s.extend(r, minute)
		s.reap(queue.ReapOptions{Receipt: &r})
		s.must(errOf(s.Store.CollectGarbage(s.ctx)))
	}))
	d := s.take(mail, "a")
	equal(s, "payload and checkpoint", string(d.Payload)+string(d.Checkpoint), `"late""half"`)
}

func migrateLost(s *fixture) {
	for i, c := range []struct {
		lose func(name string, r queue.Receipt)
		want error
	}{
		{func(name string, r queue.Receipt) { s.release(r, 0) }, queue.ErrStale},
		{func(name string, r queue.Receipt) {
			s.release(r, 0)
			s.migrate(s.take(name, "a").Receipt, "1") // the lost receipt matters more
		}, queue.ErrStale},
		{func(name string, r queue.Receipt) {
			s.ack(r)
			s.put(name, "a", withPayload("1"))
			s.take(name, "a")
		}, queue.ErrGone},
	} {
		name := fmt.Sprint("q", i)
		s.put(name, "a", withPayload("1"))
		r := s.take(name, "a").Receipt
		s.is(s.migrateAround(r, func() { c.lose(name, r) }), c.want)
		s.is(s.migrateAround(r, func() { s.Fatal("the function was called for a lost receipt") }), c.want)
		equal(s, "payload", string(s.entry(name, "a").Payload), "1")
	}
}

func migrateConcurrently(s *fixture) {
	const callers = 6
	s.put(mail, "a", withPayload("0"))
	r := s.take(mail, "a").Receipt
	increment := func(old []byte) ([]byte, error) {
		n, err := strconv.Atoi(string(old))
		return []byte(strconv.Itoa(n + 1)), err
	}
	s.allSucceed(callers, func(int) (err error) {
		for range callers { // each refusal means that another caller has finished
			err = s.Store.Migrate(s.ctx, r, increment)
			if !errors.Is(err, queue.ErrMigrated) {
				break
			}
		}
		return err
	})
	equal(s, "payload", string(s.entry(mail, "a").Payload), strconv.Itoa(callers))
}
