//go:build unix

package status

import (
	"example.com/holdfast/internal/cli/display"
	"example.com/holdfast/internal/cli/session"
)

// worthCollecting is from how many bytes, or objects, that nothing refers to people are
// told that they can be freed.
const (
	CollectHintBytes   = 16 << 20
	collectHintObjects = 10_000
)

// PrintOrphans tells what nothing refers to, and what to do about it when it is much.
func PrintOrphans(sess *session.Session, objects, bytes, temps int64) {
	if objects <= 0 && temps <= 0 {
		return
	}
	sess.Printf("%s that nothing refers to (%d bytes)", display.Plural(max(objects, 0), "object"), max(bytes, 0))
	if temps >= 0 {
		sess.Printf(", %s", display.Plural(temps, "leftover temp"))
	}
	sess.Printf("\n")
	if bytes >= CollectHintBytes || objects >= collectHintObjects {
		sess.Printf("it is worth freeing them: holdfast collect --dir %s\n", display.ShellQuote(sess.Dir))
	}
}
