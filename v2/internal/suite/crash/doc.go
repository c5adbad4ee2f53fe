// Package crash tests the file store on a simulated disk that loses power or
// returns an error at every operation. The scenarios are in package scenario.
package crash
