//go:build unix

// Package migrate imports a v1 queue directory into a queue of a v2 store. All
// programs that use the directory must first be stopped, and be unable to
// restart. docs/guides/from-v1.md is the operator's guide.
//
// # Messages
//
// Pending and failed entries keep their state. A claimed entry becomes a
// message that was claimed once and released. Each keeps its ID and its exact
// bytes, and the file's modification time becomes the enqueue time. An ID that
// is both claimed and pending becomes two messages. v1 records no order, so
// claimed entries come first, then pending ones, each sorted by time and ID.
//
// # Crash safety
//
// [Import] can be interrupted at any point and run again. It takes these steps:
//
//  1. Validate the entries, finish interrupted v1 transitions, validate again.
//  2. Write a marker file to the queue directory. It holds the import token and
//     a manifest of the files. Then mark the failed directory.
//  3. Open the import in the store and add the messages in batches.
//  4. Check that the directories still match the manifest.
//  5. Close the import. This is the commit point.
//  6. Record in the marker that the import is closed.
//
// Before step 5 no imported message can be claimed, and [Abandon] removes them
// all. After it, another run only repeats step 6. The v1 files remain until
// [RemoveSource] deletes them.
//
// Step 4 detects most programs that were not stopped, but not one that writes
// after the check.
package migrate
