// Package fulldisk tests that the file store can be drained and collected when a
// simulated or real disk is full, and that collection bounds its size.
package fulldisk
