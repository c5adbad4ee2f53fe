// Package seccomp runs the file store and its tests under seccomp filters that
// forbid links and the calls that Android forbids.
package seccomp
