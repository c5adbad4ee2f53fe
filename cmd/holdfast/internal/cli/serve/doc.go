//go:build unix

// Package serve implements the serve and login commands on top of package
// server. Of the command packages it imports only status.
package serve
