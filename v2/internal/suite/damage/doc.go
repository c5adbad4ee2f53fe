// Package damage tests the salvage of file stores against a ledger, after damage to
// every kind of file.
package damage
