// Package transfer moves the contents of a store to another store or to a backup,
// whatever the engines. [Backup], [Restore], [Copy] and [Salvage] pass the same
// records from a source to a sink. The package links no engine, and takes the *Store
// that an engine or package storeurl returns, not a wrapper around one.
//
// The destination is closed from the first commit of a transfer until all
// records have been read back and compared. Meanwhile its methods return
// queue.ErrNeedsOperator, so an interrupted transfer is never mistaken for a
// complete store. One page of records is in memory at a time, and the names of
// skipped messages. Only [Salvage], which reads a damaged store, holds all records.
package transfer
