package index

// gaps holds ranges without a live key, from the map key up to the value. A scan
// adds one when it starts with many buffered tombstones. Without it, repeatedly
// taking the first key of a range in one transaction would take quadratic time.
type gaps map[string]string

// maxGaps is small because every insertion checks every gap.
const maxGaps = 16

func (g *gaps) add(from, to string) {
	if *g == nil || len(*g) == maxGaps {
		*g = gaps{}
	}
	(*g)[from] = to
}

// insert shortens the gaps that contain key, which may be live now.
func (g gaps) insert(key string) {
	for from, to := range g {
		if from <= key && key < to {
			g[from] = key
		}
	}
}
