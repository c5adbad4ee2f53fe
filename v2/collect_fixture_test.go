//go:build unix

package holdfast_test

// garbage is the number of orphans that withGarbage leaves on a simulated disk.
const garbage = 4
