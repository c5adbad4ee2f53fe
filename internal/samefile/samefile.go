// Package samefile compares paths by the files that they lead to. It imports only
// the standard library.
package samefile

import "os"

// At reports whether the paths a and b lead to one file, following symbolic
// links. It returns false if either cannot be examined.
func At(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
