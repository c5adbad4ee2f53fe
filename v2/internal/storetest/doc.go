// Package storetest has the fixtures and checks that the tests of package v2 and
// the suites under v2/internal/suite share, including the comparison with the
// reference model.
//
// The tests of v2 import it, so it must not import the linearizability checker or
// package sandbox: their modules would appear in the go.sum of every program that
// uses v2.
package storetest
