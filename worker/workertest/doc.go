// Package workertest tests the handlers of package worker. [Try] runs one attempt
// without a store and reports what a worker would do with the message.
//
// Only tests should import this package. It reaches package worker through the
// public API alone.
package workertest
