// Package faults has only tests. They break real servers while several
// processes enqueue and work, and then check what those processes were told.
package faults
