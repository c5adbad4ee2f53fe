//go:build unix

// Package faultfs injects faults into any fsguard.FS. [Wrap] numbers and records
// operations, and a [Plan] fails one or stops the process at one. It imports
// simfs to tell a simulated disk about failed syncs.
package faultfs
