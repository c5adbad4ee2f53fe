// Package scenario lists the transitions of the file store as steps that the crash
// and kill suites interrupt, and checks what a store holds afterwards.
package scenario
