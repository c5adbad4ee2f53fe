//go:build unix

package measure

import (
	"slices"
	"time"
)

// A Summary is the median and range of a set of values.
type Summary struct{ Median, Min, Max float64 }

// Summarize returns the median and range of values, which must not be empty.
func Summarize(values []float64) Summary {
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	return Summary{Median: (sorted[(n-1)/2] + sorted[n/2]) / 2, Min: sorted[0], Max: sorted[n-1]}
}

// Percentile returns the least of times, which must not be empty, that is no
// less than p percent of them.
func Percentile(times []time.Duration, p int) time.Duration {
	sorted := slices.Sorted(slices.Values(times))
	return sorted[(len(sorted)*p+99)/100-1]
}

// Ratios returns values[i]/by[i]. Pairing by round cancels shared noise.
func Ratios(values, by []float64) []float64 {
	ratios := make([]float64, min(len(values), len(by)))
	for i := range ratios {
		ratios[i] = values[i] / by[i]
	}
	return ratios
}

// Values applies pick to each sample.
func Values(samples []Sample, pick func(Sample) float64) []float64 {
	values := make([]float64, len(samples))
	for i, s := range samples {
		values[i] = pick(s)
	}
	return values
}

// Interleave calls do for each of n peers in every round. It rotates the
// starting peer to reduce ordering bias.
func Interleave(n, rounds int, do func(round, i int) error) error {
	for round := range rounds {
		for k := range n {
			if err := do(round, (round+k)%n); err != nil {
				return err
			}
		}
	}
	return nil
}
