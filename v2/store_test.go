//go:build unix

package holdfast_test

import (
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

// wrappedSimStore creates a store on a simulated disk and opens it through a
// wrapper.
func wrappedSimStore(t *testing.T) (*simfs.Disk, *holdfast.Store, *faultfs.Wrapper) {
	t.Helper()
	d := storetest.NewDisk()
	s, err := holdfast.Create(t.Context(), simDir, storetest.SimOptions(d.Process()))
	mustDo(t, err)
	s.Close()
	w := faultfs.Wrap(d.Process(), faultfs.Plan{})
	s, err = holdfast.Open(t.Context(), simDir, storetest.SimOptions(w))
	mustDo(t, err)
	t.Cleanup(func() {
		s.Close()
		for _, v := range w.Violations() {
			t.Error(v)
		}
	})
	return d, s, w
}
