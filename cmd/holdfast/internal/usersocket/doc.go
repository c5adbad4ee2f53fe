// Package usersocket connects processes of one user over Unix sockets.
//
// Both ends ask the kernel for the peer's effective user ID before they send or
// read anything, and refuse every other user, root included. They also refuse a
// peer that cannot be identified.
//
// That check alone would let other users fill a socket's backlog and keep its
// server busy, so [Listen] puts the socket in a directory that they cannot enter.
//
// The package imports no other package of this module.
package usersocket
