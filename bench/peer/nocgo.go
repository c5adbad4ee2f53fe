//go:build unix && !cgo

package peer

import _ "github.com/ncruces/go-sqlite3/driver" // for the SQLite engine

const sqliteDriver = "ncruces/go-sqlite3"

// These peers are unavailable: their SQLite driver needs cgo.

func Goqite() Peer {
	return Peer{Key: "goqite", Name: "goqite (SQLite)", Missing: withoutCgo}
}

func River() Peer {
	return Peer{Key: "river", Name: "River (SQLite)", Missing: withoutCgo, HasWorker: true, HasListener: true, Only: workerOnly}
}

func GoqiteJobs() Peer        { return missingListener("goqite-jobs", Goqite().Name) }
func GoqiteJobsDefault() Peer { return missingListener("goqite-jobs-default", Goqite().Name) }
func RiverDefault() Peer      { return missingListener("river-default", River().Name) }

func missingListener(key, name string) Peer {
	return Peer{Key: key, Name: name, Missing: withoutCgo, HasListener: true, Only: latencyOnly}
}
