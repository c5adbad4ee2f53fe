// Package android describes how the process was installed and started: under
// Termux or not, and directly or through the system linker. It changes nothing
// and imports only the standard library.
package android
