// Package linear compares the file store with the reference model: under
// concurrent calls, across processes, in every interleaving of two commits, and
// in the liveness simulation.
package linear
