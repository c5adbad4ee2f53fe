//go:build unix

package scenario

import (
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

// withLittleGarbage is a smaller WithGarbage for crash explorations.
func withLittleGarbage(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
	for _, m := range storetest.Smalls(7) {
		_, err := s.Enqueue(t.Context(), "mail", m)
		storetest.Must(t, err)
	}
	storetest.Must(t, storetest.AckOf(s, "m000"), storetest.AckOf(s, "m003"))
	storetest.WithLeftovers(d)
}
