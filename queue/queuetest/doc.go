// Package queuetest is the conformance suite for implementations of [queue.Store].
//
//	func TestConformance(t *testing.T) {
//		queuetest.Run(t, func(t *testing.T) queuetest.Engine {
//			clock := newClock()
//			return queuetest.Engine{Store: open(t, clock), Now: clock.Now, Advance: clock.Advance}
//		})
//	}
//
// Each subtest opens an empty store. Afterwards the suite checks that the
// store's listings, counts and counters agree and follow the rules for keys and
// generations.
//
// The suite cannot cause crashes, damaged payloads, a full disk or dead
// holders. Each engine must test those itself.
package queuetest
