// Package workertest tests the handlers of package worker. [Try] runs one attempt
// without a store and reports what a worker would do with the message. [Crash]
// runs a job to its end many times, with a crash at a different point each time.
//
// Only tests should import this package. It reaches package worker through the
// public API alone.
//
// crash.go chooses the points, run.go drives one world to its end, and
// attempt.go stops a handler as the death of its process would.
package workertest
