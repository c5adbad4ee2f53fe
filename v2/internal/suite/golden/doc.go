// Package golden tests that this release reads the stores and the backup in
// testdata/golden, which each release with a new format has written. It covers all
// engines, and is here because it needs the test seams of the file engine.
package golden
