// Package liveness checks the progress guarantee: once faults stop, every due
// message runs within a bound, or the store names what is in the way. The method
// follows the liveness mode of TigerBeetle's simulator.
//
// [Run] starts real workers, a supervisor and a producer in a testing/synctest
// bubble. A seed chooses their options, the features that the producer uses, and
// the faults. It then goes through four phases:
//
//  1. Faults come and go and overlap (faults.go).
//  2. Some faults become permanent (permanent.go), and work keeps arriving.
//  3. No more work arrives, and commits and log lines are counted (quiet.go).
//  4. Some groups and keys of a busy queue get stuck (stuck.go).
//
// The assertions compare the store with a ledger of what was enqueued, claimed
// and settled (ledger.go). They are listed in report.go.
//
// # Bounds
//
// After the last fault, the system has this long to recover:
//
//	max(30 s, restart delay) + Lease + 1.1 × ReapEvery
//
// A crash by a poison message counts as a fault. From then on an audit runs
// every 5 s (audit.go). A message that is not running must have a Blocker that
// the ledger confirms (explain.go), and a worker with a free slot must claim it
// within 2 s of the end of that blocker. The health report must name each
// permanent fault and nothing else (health.go).
//
// # Replay
//
// A failure prints its seed, the faults, and the last events of the message
// concerned. -liveness.seed repeats a seed, and -liveness.trace with -v prints
// all of its events.
//
// Every random choice derives from the seed, and each store call of a worker
// has a latency of its own, so simulated time orders nearly all events. The
// simulation runs on one thread, which usually fixes the order of goroutines that
// wake together. The Go runtime can still preempt them, and it chooses at random
// between timers that fire together and between the ready cases of a select. If
// a replay passes, repeat it with -count.
//
// The package may import engine/memory, but no other engine.
package liveness
