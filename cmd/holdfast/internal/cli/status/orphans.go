//go:build unix

package status

import (
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
)

// PrintOrphans suggests collect at either of these thresholds.
const (
	CollectHintBytes   = 16 << 20
	collectHintObjects = 10_000
)

// PrintOrphans prints the totals of unreferenced objects and suggests collect
// if they are large.
func PrintOrphans(sess *session.Session, objects, bytes, temps int64) {
	if objects <= 0 && temps <= 0 {
		return
	}
	sess.Printf("%s (%d bytes)", display.Plural(max(objects, 0), "unused object"), max(bytes, 0))
	if temps >= 0 {
		sess.Printf(", %s", display.Plural(temps, "temporary file"))
	}
	sess.Printf("\n")
	if bytes >= CollectHintBytes || objects >= collectHintObjects {
		sess.Printf("to free the space, run: %s\n", sess.Suggest("holdfast collect {store}"))
	}
}
