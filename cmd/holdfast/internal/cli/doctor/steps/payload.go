package steps

import (
	"fmt"
	"math/rand/v2"
)

// Most payloads are small enough to share an object. One in largeEvery is large
// enough to get its own.
const (
	smallBytes = 2 << 10
	largeBytes = 72 << 10
	largeEvery = 32
)

// payload derives a JSON payload from a number.
func payload(seed, body uint64) []byte {
	r := rand.New(rand.NewPCG(seed, body))
	size := r.IntN(smallBytes)
	if r.IntN(largeEvery) == 0 {
		size = largeBytes + r.IntN(smallBytes)
	}
	text := fmt.Appendf(nil, `{"body":%d,"text":"`, body)
	const letters = "abcdefghijklmnopqrstuvwxyz234567"
	for range size {
		text = append(text, letters[r.Uint64()%uint64(len(letters))])
	}
	return append(text, `"}`...)
}
