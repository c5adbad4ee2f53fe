// Package steps generates a deterministic workload from a seed, and determines
// how many of its steps a store contains.
//
// The kill test and the power test report each acknowledged step to an observer
// that survives the crash. Afterwards the store must contain exactly the first
// m steps, where m is at least the last acknowledged step; see [Find]. The
// expected state comes from a small model that shares no code with the engines.
//
// Each step is one commit and increases at least one queue counter, so the
// state after each step is unique.
package steps
