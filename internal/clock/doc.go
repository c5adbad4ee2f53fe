// Package clock provides the kernel's boot ID and the time since boot. Callers
// must not rely on either unless both are available. It imports no other
// package of this module.
//
// It also lets tests in other packages replace the clock of a store that has no
// public option for it. The replacement travels in the context that opens a
// SQLite or Redis store.
package clock
