// Package storeurl opens a store of any engine from a URL, as the holdfast
// command does for --store:
//
//	/var/lib/queue                                   file engine (a plain path)
//	sqlite:/var/lib/queue.db                         SQLite
//	redis://user:password@host:6379?store=NAME       Redis or Valkey
//	redis+sentinel://h1:26379,h2:26379?primary=NAME  through Sentinel
//	redis+cluster://h1:6379,h2:6379                  in a Cluster
//
// Write rediss instead of redis for TLS. docs/reference/engines.md lists the parameters
// and the differences between the engines.
//
// For SQLite the program must import a driver; see [Options]. A missing database
// file is created with mode 0600, or 0660 in a directory that its group can write.
// If the directory's owner or group might be unable to write the new file, it is
// not created, and the error wraps fs.ErrPermission.
//
// Importing this package links all three engines. A program that needs only one
// should import that engine instead. The build tag holdfast_lite omits SQLite
// and Redis.
package storeurl
