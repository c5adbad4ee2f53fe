// Package gc frees the disk space of a store. It reaches the store only through
// [Store], and does not import the commit path.
//
// [Run] works in bounded steps and releases the transfer lock between them:
//
//  1. It finds the objects that a snapshot refers to (mark.go) and deletes the
//     others (sweep.go). This needs no commit and no free space.
//  2. It finishes interrupted removals of messages.
//  3. It moves payloads out of small or sparse objects (repack.go).
//  4. It compacts the index (compact.go).
//
// Deleting is safe because an unreferenced object stays unreferenced: a commit
// creates an object and refers to it in one hold of the lock, and names are
// never reused. Deletions need not be durable. A crash leaves only garbage.
package gc
