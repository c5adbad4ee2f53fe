//go:build unix

package holdfast

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"example.com/holdfast/internal/crashtest/explore"
)

// crashState holds the payload in each state of one ID, or "". Payloads in a
// scenario have distinct lengths.
type crashState struct{ pending, claimed, failed string }

func (s crashState) String() string {
	return fmt.Sprintf("pending %q, claimed %q, failed %q", s.pending, s.claimed, s.failed)
}

// A crashMove models a call. It returns false if the call cannot succeed.
type crashMove func(crashState) (crashState, bool)

func movePut(payload string) crashMove {
	return func(s crashState) (crashState, bool) { s.pending = payload; return s, true }
}

// moveLoad claims what is pending, or finds what is claimed.
func moveLoad(s crashState) (crashState, bool) {
	if s.claimed == "" {
		s.pending, s.claimed = "", s.pending
	}
	return s, s.claimed != ""
}

// moveEnd acknowledges the claim with payload.
func moveEnd(payload string) crashMove {
	return func(s crashState) (crashState, bool) {
		ok := s.claimed == payload
		s.claimed = ""
		return s, ok
	}
}

// moveFail fails the claim with payload.
func moveFail(payload string) crashMove {
	return func(s crashState) (crashState, bool) {
		ok := s.claimed == payload && s.failed == ""
		s.failed, s.claimed = payload, ""
		return s, ok
	}
}

func moveMigrate(old, payload string) crashMove {
	return func(s crashState) (crashState, bool) {
		ok := s.claimed == old
		s.claimed = payload
		return s, ok
	}
}

// moveNothing is a call that changes nothing.
func moveNothing(s crashState) (crashState, bool) { return s, true }

// crashConfig is a possible state and the unfinished calls applied to reach it.
type crashConfig struct {
	crashState
	done uint64
}

// crashOracle tracks all states consistent with the calls so far.
type crashOracle struct {
	may  map[crashConfig]bool
	open []crashMove // by number; nil: free
	keys map[string]int
}

func newOracle(s crashState) *crashOracle {
	return &crashOracle{may: map[crashConfig]bool{{crashState: s}: true}, keys: map[string]int{}}
}

// begin records a call that may take effect at any time until it returns.
func (o *crashOracle) begin(key string, m crashMove) {
	at := slices.IndexFunc(o.open, func(m crashMove) bool { return m == nil })
	if at < 0 {
		at = len(o.open)
		o.open = append(o.open, nil)
	}
	o.keys[key], o.open[at] = at, m
	for grown := true; grown; {
		grown = false
		for c := range maps.Clone(o.may) {
			for i, m := range o.open {
				if m == nil || c.done&(1<<i) != 0 {
					continue
				}
				if next, ok := m(c.crashState); ok {
					d := crashConfig{next, c.done | 1<<i}
					grown = grown || !o.may[d]
					o.may[d] = true
				}
			}
		}
	}
}

// acknowledged keeps the states in which the call took effect and holds is true.
func (o *crashOracle) acknowledged(key string, holds func(crashState) bool) {
	at := o.keys[key]
	bit, may := uint64(1)<<at, o.may
	o.may, o.open[at] = map[crashConfig]bool{}, nil
	for c := range may {
		if c.done&bit != 0 && (holds == nil || holds(c.crashState)) {
			c.done &^= bit
			o.may[c] = true
		}
	}
}

// states lists the possible states.
func (o *crashOracle) states() []crashState {
	var out []crashState
	for c := range o.may {
		if !slices.Contains(out, c.crashState) {
			out = append(out, c.crashState)
		}
	}
	return out
}

func (o *crashOracle) String() string {
	var lines []string
	for _, s := range o.states() {
		lines = append(lines, "  "+s.String())
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// foundKey journals the state observed after a crash.
const foundKey = "found"

// oracleOf reads a journal.
func oracleOf(from crashState, j *explore.Journal) *crashOracle {
	o := newOracle(from)
	for _, e := range j.Entries() {
		switch {
		case e.Key == foundKey:
			o = newOracle(e.Value.(crashState))
		case e.State == explore.Begun:
			o.begin(e.Key, e.Value.(crashMove))
		case e.State == explore.Acked:
			holds, _ := e.Value.(func(crashState) bool)
			o.acknowledged(e.Key, holds)
		}
	}
	return o
}
