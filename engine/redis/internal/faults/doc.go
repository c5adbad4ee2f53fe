// Package faults has only tests. They break real servers while several
// processes enqueue and work, and then check what those processes were told.
// The random tests of package enginetest run here too, because the engine's own
// tests must not import the linearizability checker.
package faults
