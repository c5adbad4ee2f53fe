// Package pages checks the links in the documentation and runs the guides' Go
// code and the files in docs/examples. Nothing imports it.
package pages
