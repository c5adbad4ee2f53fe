package rules

import "fmt"

// FormatReason explains why a program that reads the format versions from oldest
// to newest refuses another one. oldest is that of release 0.1.0. what names the
// format, such as "SQLite schema".
func FormatReason(what string, found, oldest, newest int64) string {
	if found < oldest {
		return fmt.Sprintf("%s %d is from before Holdfast 0.1.0; drain the store with the build that created it, then create a new store", what, found)
	}
	return fmt.Sprintf("%s %d is from a later release, and this program reads up to %d; upgrade the program", what, found, newest)
}
