// Package drivers runs the tests of package drivertest on each supported SQLite
// driver, together with the holdfast command. It is a module of its own so that
// Holdfast does not depend on those drivers. Each driver has its own test program,
// because one process must not use two.
package drivers
