// Package transfer moves the contents of a store to another store, whatever
// their engines. It links no engine.
//
// The destination is closed from the first commit of a transfer until all
// records have been read back and compared. Meanwhile its methods return
// queue.ErrNeedsOperator, so an interrupted transfer is never mistaken for a
// complete store. One page of records is in memory at a time.
package transfer
