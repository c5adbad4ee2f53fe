//go:build unix

// Package server is the HTTP server of "holdfast serve". It opens loopback
// ports and private Unix sockets, manages the token file, and adds tokens,
// browser sessions and connection limits to the public API of package web. It
// imports no engine and no CLI package.
package server
