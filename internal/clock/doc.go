// Package clock provides the kernel's boot ID and the time since boot. Callers
// must not rely on either unless both are available. It imports no other
// package of this module.
package clock
