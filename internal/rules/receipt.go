package rules

import (
	"cmp"
	"fmt"
)

// Receipt has the fields of queue.Receipt.
type Receipt = struct {
	Store, Queue, ID, Generation string
	Attempt                      uint64
	Nonce                        string
}

// maxAttempt is the largest number that every engine stores exactly.
const maxAttempt = 1<<53 - 1

// CheckReceipt returns [ErrInvalidReceipt] if no store can have issued r, such as the
// zero Receipt. It does not say whether the claim is still current.
func CheckReceipt(r Receipt) error {
	err := cmp.Or(CheckComponent("store", r.Store), CheckQueue(r.Queue), CheckID(r.ID), CheckComponent("generation", r.Generation))
	if err == nil && r.Nonce != "" {
		err = CheckComponent("nonce", r.Nonce)
	}
	if err != nil {
		return fmt.Errorf("%v: %w", err, ErrInvalidReceipt)
	}
	if r.Attempt == 0 || r.Attempt > maxAttempt {
		return fmt.Errorf("the attempt must be from 1 to %d: %w", uint64(maxAttempt), ErrInvalidReceipt)
	}
	return nil
}
