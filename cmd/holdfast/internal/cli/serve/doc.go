//go:build unix

// Package serve implements the serve command on top of package web. It imports
// no other command package.
package serve
