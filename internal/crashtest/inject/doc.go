// Package inject wraps a filesystem or a store so that it breaks one rule of
// its contract. A test runs a harness over the wrapper to prove that the harness
// can fail. Only tests import it, and it imports only fsguard and queue.
package inject
