//go:build unix

// Package status implements status, health and wait, and takes the snapshots
// that top shows. Of the command packages it imports only inspect.
package status
