//go:build unix

// Package interleave runs several simulated processes on one disk in many
// orders, with kills and power losses. It builds on simfs and faultfs.
//
// [Interleave] uses testing/synctest to wait until every client is blocked and
// then releases one operation. Lock waiters block in the scheduler too, so each
// can be tried as the next holder. Code between operations is not preempted;
// use the race detector for that.
package interleave
