package enginetest

import (
	"math/rand/v2"
	"testing"
)

// FuzzArguments is a fuzz target for the calls of [ExtremeArguments]. The input
// makes the random choices. open must return a memory store.
func FuzzArguments(f *testing.F, open Open) {
	f.Add([]byte("Each byte chooses a method, an argument, a field or a value."))
	f.Fuzz(func(t *testing.T, input []byte) {
		p := newProgram(t.Context(), 0)
		p.store, _ = open(t, p.clock, 0)
		p.populate(extremeCalls())
		source := &inputSource{input: input[:min(len(input), 1000)]}
		p.Rand = rand.New(source)
		for len(source.input) > 0 {
			c := p.extremeCall(pick(p, storeMethods...))
			if _, err := p.perform(c); err != nil {
				t.Fatalf("%v: %v", c, err)
			}
		}
	})
}

// inputSource is a rand.Source that makes one number from each byte of its
// input, and continues with a fixed sequence.
type inputSource struct {
	input []byte
	rest  rand.PCG
}

func (s *inputSource) Uint64() uint64 {
	if len(s.input) == 0 {
		return s.rest.Uint64()
	}
	b := s.input[0]
	s.input = s.input[1:]
	return uint64(b) * 0x0101010101010101 // IntN uses either the high or the low bits
}
