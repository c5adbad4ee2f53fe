// Package conformance is the conformance suite for implementations of [queue.Store].
//
//	func TestConformance(t *testing.T) {
//		conformance.Run(t, func(t *testing.T) conformance.Engine {
//			clock := newClock()
//			return conformance.Engine{Store: open(t, clock), Now: clock.Now, Advance: clock.Advance}
//		})
//	}
//
// Each subtest opens an empty store. Afterwards the suite checks that the
// store's listings, counts and counters agree and follow the rules for keys and
// generations.
//
// The suite cannot cause crashes, damaged payloads, a full disk or dead
// holders. Each engine must test those itself.
//
// [RunWorker] runs package worker on an engine, and checks that one bad message
// hurts only itself. Only tests import this package, and it imports no engine.
package conformance
