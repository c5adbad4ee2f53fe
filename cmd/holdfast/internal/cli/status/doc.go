//go:build unix

// Package status implements status, health and wait, and takes the snapshots
// that top shows. It imports inspect to find failed messages.
package status
