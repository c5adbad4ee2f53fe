// Package modeltest compares the contents of a file store with the reference model.
package modeltest
