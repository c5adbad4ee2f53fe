//go:build unix

package interleave

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// A schedule lists a run's faults and its deviations from defaultChoice.
// Failure reports and CRASHTEST_REPLAY use these words:
//
//	12:b              client b runs step 12
//	40:a1             client a runs its second waiting operation at step 40
//	kill-b-before-57  kill b before step 57 (or kill-b-after-57)
//	off-at-60         lose power before step 60 (or off-at-end)
//	image=4:011       the power-loss image
//	usual             no deviations or faults
type schedule struct {
	switches []switchAt
	kill     *killAt
	like     []step // expected prefix of the run
	off      int    // power is lost before step off-1; 0 means never
	image    string
}

type switchAt struct {
	step int
	choice
}

type killAt struct {
	step, client int
	after        bool
}

// offAtEnd is the end of a run.
const offAtEnd = maxSteps + 2

func (s schedule) String() string {
	var out []string
	for _, x := range s.switches {
		which := ""
		if x.which > 0 {
			which = strconv.Itoa(x.which)
		}
		out = append(out, fmt.Sprintf("%d:%c%s", x.step, 'a'+x.client, which))
	}
	if k := s.kill; k != nil {
		side := "before"
		if k.after {
			side = "after"
		}
		out = append(out, fmt.Sprintf("kill-%c-%s-%d", 'a'+k.client, side, k.step))
	}
	switch s.off {
	case 0:
	case offAtEnd:
		out = append(out, "off-at-end", "image="+s.image)
	default:
		out = append(out, fmt.Sprint("off-at-", s.off-1), "image="+s.image)
	}
	if out == nil {
		return "usual"
	}
	return strings.Join(out, " ")
}

// parseSchedule reads what String writes.
func parseSchedule(text string) (s schedule, err error) {
	for _, word := range strings.Fields(text) {
		var c rune
		var side string
		var n, which int
		step, whose, isSwitch := strings.Cut(word, ":")
		image, isImage := strings.CutPrefix(word, "image=")
		switch {
		case word == "usual":
		case isImage:
			s.image = image
		case word == "off-at-end":
			s.off = offAtEnd
		case strings.HasPrefix(word, "off-at-"):
			n, err = strconv.Atoi(word[len("off-at-"):])
			s.off = n + 1
		case strings.HasPrefix(word, "kill-"):
			_, err = fmt.Sscanf(strings.ReplaceAll(word, "-", " "), "kill %c %s %d", &c, &side, &n)
			s.kill = &killAt{n, int(c - 'a'), side == "after"}
			if err == nil && side != "after" && side != "before" {
				err = strconv.ErrSyntax
			}
		case isSwitch && whose != "":
			n, err = strconv.Atoi(step)
			if err == nil && len(whose) > 1 {
				which, err = strconv.Atoi(whose[1:])
			}
			s.switches = append(s.switches, switchAt{n, choice{int(whose[0] - 'a'), which}})
		default:
			err = strconv.ErrSyntax
		}
		if err != nil {
			return s, fmt.Errorf("interleave: bad step %q: %w", word, err)
		}
	}
	return s, nil
}

// A chooser picks step n. ok is false if its pick is not runnable.
type chooser func(n int, options []choice, usual choice, free bool) (next choice, ok bool)

// choose follows the schedule.
func (s schedule) choose(n int, options []choice, usual choice, _ bool) (choice, bool) {
	for _, x := range s.switches {
		if x.step == n {
			return x.choice, slices.Contains(options, x.choice)
		}
	}
	return usual, true
}

// with returns s extended to choose c after the steps in first.
func (s schedule) with(first []step, c choice) schedule {
	s.switches = append(slices.Clip(s.switches), switchAt{len(first), c})
	s.like = first
	return s
}

// randomChooser returns a chooser that preempts at random points among the
// first steps, and records its decisions in s.
func (s *schedule) randomChooser(draw *rand.Rand, preemptions, steps int) chooser {
	at := map[int]bool{}
	for range preemptions {
		at[draw.IntN(steps)] = true
	}
	late := false // a preemption is due once another client is runnable
	return func(n int, options []choice, usual choice, free bool) (choice, bool) {
		late = late || at[n]
		if !free && !late {
			return usual, true
		}
		others := slices.DeleteFunc(slices.Clone(options), func(o choice) bool { return !free && o == usual })
		if len(others) == 0 {
			return usual, true
		}
		next := others[draw.IntN(len(others))]
		if !free {
			late = false
		}
		if next != usual {
			s.switches = append(s.switches, switchAt{n, next})
		}
		return next, true
	}
}

// last is the step of the last switch; -1: there is none.
func (s schedule) last() int {
	if len(s.switches) == 0 {
		return -1
	}
	return s.switches[len(s.switches)-1].step
}
