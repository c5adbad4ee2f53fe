//go:build unix

// Package explore runs a [Scenario] once per filesystem operation, injects a
// crash or an error there, and checks each outcome. It builds on simfs and
// faultfs.
//
// # Exploration
//
// There is a crash point before and after each mutating operation. At each one
// the explorer checks all images, or a seeded sample if there are more than
// Options.MaxImages (see Stats.Exhaustive). It also checks recovery from
// SIGKILL, power loss after that recovery and, with Options.SecondCrash,
// crashes during recovery. Equivalent outcomes are checked once. A failure
// prints a CRASHTEST_REPLAY command that reproduces it.
package explore
