// Package pages checks the links in the documentation and runs the files in
// docs/examples. Nothing imports it.
package pages
