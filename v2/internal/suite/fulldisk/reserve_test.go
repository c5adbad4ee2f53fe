//go:build unix

package fulldisk

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

// A full disk grants only claims that can be recovered and settled.
func TestClaimsWithoutAReserveCanBeSettled(t *testing.T) {
	t.Parallel()
	storetest.SkipUnderRace(t)
	for _, label := range []string{strings.Repeat("w", rules.MaxNameBytes), strings.Repeat(`"`, rules.MaxNameBytes), ""} {
		for _, most := range []int{20, 900} {
			d, s := storetest.OnSmallDisk(t, 1000)
			held := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 2})
			d.SetFree(0)
			mustDo(t, s.Ack(t.Context(), held[0].Receipt))
			held = held[1:]
			for {
				c, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: most, Label: label})
				held = append(held, c.Deliveries...)
				if err != nil {
					if !errors.Is(err, queue.ErrFull) {
						t.Fatal(err)
					}
					break
				}
				if len(c.Deliveries) == 0 {
					break
				}
			}
			storetest.SetDeadOwner(d)
			if _, err := s.Recover(t.Context()); err != nil {
				t.Errorf("recover after %d claims: %v", len(held), err)
			}
			for batch := range slices.Chunk(held, 20) {
				var acks []queue.Change
				for _, x := range batch {
					acks = append(acks, queue.AckChange{Receipt: x.Receipt})
				}
				mustDo(t, second(s.Update(t.Context(), acks...)))
			}
		}
	}
}

// Failures with long causes do not outgrow the reserve, neither before the disk
// fills nor after.
func TestFailuresAndTheReserve(t *testing.T) {
	t.Parallel()
	storetest.SkipUnderRace(t)
	plain, escaped := strings.Repeat("c", 1024), strings.Repeat("\x1b", 1024)
	for _, cause := range storetest.SampleOf([]string{escaped, plain}) {
		for _, before := range storetest.SampleOf([]int{0, 150}) {
			t.Run(fmt.Sprintf("%.1q after %d", cause, before), func(t *testing.T) {
				d, s := storetest.OnSmallDisk(t, 250)
				held := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 250})
				for i, x := range held {
					if i == before {
						d.SetFree(0)
					}
					var err error
					if i%2 == 0 || i < before {
						_, err = s.Fail(t.Context(), x.Receipt, queue.FailOptions{Error: cause})
					} else {
						err = s.Ack(t.Context(), x.Receipt)
					}
					if err != nil {
						t.Fatalf("settling %d of %d: %v", i, len(held), err)
					}
				}
			})
		}
	}
}

// Late messages with large records do not keep a full disk from claiming.
func TestExpiryOnAFullDisk(t *testing.T) {
	t.Parallel()
	storetest.SkipUnderRace(t)
	d, s := storetest.OnSmallDisk(t, 1)
	late := queue.Message{Payload: []byte("1"), NotAfter: time.UnixMilli(1), Headers: map[string]string{"h": strings.Repeat("x", 4000)}}
	mustEnqueue(t, s, "mail", slices.Repeat([]queue.Message{late}, 200)...)
	d.SetFree(0)
	mustDo(t, s.Ack(t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt))
}

// An enqueue that does not fit does not fail the claims of its batch.
func TestClaimBatchedWithOversizedEnqueue(t *testing.T) {
	d, s := storetest.OnSmallDisk(t, 3)
	d.SetFree(30 << 10)
	var claimed queue.Claimed
	var loaded error
	errs := storetest.InOneBatch(t, d, s,
		func() error {
			return second(s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte(`"` + strings.Repeat("x", 50<<10) + `"`)}))
		},
		func() (err error) { claimed, err = s.Claim(t.Context(), "mail", queue.ClaimOptions{}); return err },
		func() error { _, loaded = s.Load(t.Context(), "mail", "none", queue.LoadOptions{}); return nil },
	)
	if !errors.Is(errs[0], queue.ErrFull) {
		t.Errorf("enqueue: %v", errs[0])
	}
	if errs[1] != nil || len(claimed.Deliveries) != 1 || !errors.Is(loaded, queue.ErrNotFound) {
		t.Errorf("claim: %v, %+v; load: %v", errs[1], claimed, loaded)
	}
}

// Only the call that does not fit by itself is refused.
func TestSmallCallsBatchedWithOversizedOne(t *testing.T) {
	huge := []byte(`"` + strings.Repeat("x", 1<<20) + `"`)
	for name, oversized := range map[string]func(*holdfast.Store, queue.Receipt) error{
		"enqueue": func(s *holdfast.Store, _ queue.Receipt) error {
			return second(s.Enqueue(t.Context(), "mail", queue.Message{Payload: huge}))
		},
		"migrate": func(s *holdfast.Store, r queue.Receipt) error {
			return s.Migrate(t.Context(), r, storetest.MigrateTo(string(huge)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			d, s := storetest.OnSmallDisk(t, 2)
			ctx, held := t.Context(), mustClaim(t, s, "mail", queue.ClaimOptions{Max: 2})
			d.SetFree(512 << 10)
			followUp := queue.EnqueueChange{Queue: "mail", Message: small("follow-up")}
			errs := storetest.InOneBatch(t, d, s,
				func() error { return oversized(s, held[0].Receipt) },
				func() error { return second(s.Enqueue(ctx, "mail", small("new"))) },
				func() error { return second(s.Update(ctx, queue.AckChange{Receipt: held[1].Receipt}, followUp)) },
			)
			if !errors.Is(errs[0], queue.ErrFull) {
				t.Errorf("the oversized call returned %v, want ErrFull", errs[0])
			}
			mustDo(t, errs[1:]...)
			mustDo(t, second(s.Show(ctx, queue.Ref{Queue: "mail", ID: "new"})), second(s.Show(ctx, queue.Ref{Queue: "mail", ID: "follow-up"})))
		})
	}
}
