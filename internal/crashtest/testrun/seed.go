package testrun

import (
	"flag"
	"math/rand/v2"
	"testing"
)

var seedFlag = flag.Uint64("seed", 0, "seed of the random tests; 0: a fixed one, or a new one in an exhaustive run")

// Seed returns the seed for a random test and logs how to replay it. An ordinary
// run uses a fixed seed, so that its result depends only on the code. An
// exhaustive run draws a new one. The flag -seed overrides both.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(1)
	if *seedFlag != 0 {
		seed = *seedFlag
	} else if Exhaustive() {
		seed = rand.Uint64()
	}
	t.Logf("replay with -run '^%s$' -seed=%d", t.Name(), seed)
	return seed
}
