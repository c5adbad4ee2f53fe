// Package pages checks the links in the documentation and runs the guides' Go
// code and the files in examples/services. Nothing imports it.
package pages
