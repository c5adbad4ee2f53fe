//go:build unix && !cgo

package peer

import _ "github.com/ncruces/go-sqlite3/driver" // for the SQLite engine

const sqliteDriver = "ncruces/go-sqlite3"

// Goqite returns an unavailable peer: its SQLite driver needs cgo.
func Goqite() Peer {
	return Peer{Key: "goqite", Name: "goqite (SQLite)", Missing: withoutCgo}
}

// River returns an unavailable peer: its SQLite driver needs cgo.
func River() Peer {
	return Peer{Key: "river", Name: "River (SQLite)", Missing: withoutCgo, HasWorker: true, Only: endToEnd}
}
