// Package kill kills real processes that use a file store: at random, at every
// operation, and on each supported filesystem.
package kill
