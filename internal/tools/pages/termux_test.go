//go:build unix

package pages

import (
	"slices"
	"strings"
	"testing"
)

// termuxStandIns replaces what the scheduled script needs from a phone. The job
// records its starts, and finds the host of one message unreachable.
const termuxStandIns = `
export PREFIX= PATH="$HOME/bin:$PATH" HOLDFAST_STORE="$HOME/queue"
holdfast=$(command -v holdfast)
mkdir bin
ln -s "$holdfast" bin/holdfast
printf '#!/bin/sh\n' > bin/termux-job-scheduler
printf '#!/bin/sh\necho >> ~/probes; test -e ~/online\n' > bin/curl
printf '#!/bin/sh\necho >> ~/starts; test "$HOLDFAST_ID" != unresolved || exit 75\n' > on-note
chmod +x bin/termux-job-scheduler bin/curl on-note
: > starts
holdfast init
for id in unresolved a b; do holdfast enqueue notes 1 --id $id; done
`

// termuxWakes runs the script offline and then online.
const termuxWakes = `
contents() { find queue -type f -exec cksum {} + | sort; }
before=$(contents)
./drain
test $(wc -l < probes) = 1
test $(wc -l < starts) = 0
test "$(contents)" = "$before"

touch online
./drain
test $(wc -l < starts) = 3
grep '1 pending, 0 failed' drain.log
`

// testTermuxRecipe runs the guide's scheduled script with the command in bin.
func testTermuxRecipe(t *testing.T, bin string) {
	for _, p := range readPages(t, "docs/guides") {
		at := slices.IndexFunc(p.blocks, func(b block) bool { return strings.HasPrefix(b.code, "cat > ~/drain") })
		if at >= 0 {
			check(t, runScript(t, bin, pageWith("sh test", termuxStandIns+p.blocks[at].code+termuxWakes)))
			return
		}
	}
	t.Fatal("no guide writes ~/drain")
}
