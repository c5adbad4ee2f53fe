//go:build unix

// Package serve implements the serve and login commands on top of package
// webserver.
package serve
