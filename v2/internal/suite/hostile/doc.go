// Package hostile tests the file store on directories that were damaged or tampered
// with, and when descriptors run out.
package hostile
