//go:build unix

package disk

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

// An uncertain commit "mine" would have made revision 10 over "base", which is
// revision 9. Each case is a later state.
func TestHappened(t *testing.T) {
	mine, base, fresh, later, other := namedToken("mine"), namedToken("base"), namedToken("fresh"), namedToken("later"), namedToken("other")
	for _, c := range []struct {
		name       string
		commit     Token
		revision   uint64
		resolved   []Outcome
		yes, known bool
	}{
		{"the current commit", mine, 10, nil, true, true},
		{"the base state is still current", base, 9, nil, false, true},
		{"an older state", other, 3, nil, false, true},
		{"another commit took its revision", other, 10, nil, false, true},
		{"a recovery took its revision", fresh, 10, []Outcome{{base, 9}}, false, true},

		{"a recovery found it", fresh, 11, []Outcome{{mine, 10}}, true, true},
		{"a recovery found it, long ago", later, 500, []Outcome{{other, 4}, {mine, 10}, {other, 77}}, true, true},
		{"a recovery found the state before it", later, 11, []Outcome{{base, 9}}, false, true},
		{"a recovery found the state before it, long ago", later, 500, []Outcome{{other, 4}, {base, 9}, {other, 77}}, false, true},
		{"a recovery found another commit at its revision", later, 11, []Outcome{{other, 10}}, false, true},
		{"a recovery found another commit at its revision, long ago", later, 500, []Outcome{{other, 10}, {other, 77}}, false, true},

		// A recovery over revision 9 that was itself uncertain is "mine": the next one
		// found it.
		{"it was a recovery, and the next found it", later, 11, []Outcome{{base, 9}, {mine, 10}}, true, true},

		{"no recovery since", later, 11, nil, false, false},
		{"recoveries of other revisions only", later, 500, []Outcome{{other, 4}, {other, 8}, {other, 11}, {other, 77}}, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			st := &State{Commit: c.commit, Revision: c.revision, Resolved: c.resolved}
			if yes, known := st.Happened(mine, 10); yes != c.yes || known != c.known {
				t.Errorf("happened %v, known %v; want %v, %v", yes, known, c.yes, c.known)
			}
		})
	}
}

// Happened resolves the last MaxResolved recoveries and reports older ones as unknown.
func TestResolveAfterManyRecoveries(t *testing.T) {
	const n = 100
	st := &State{Commit: namedToken("found 0"), Revision: 1}
	for i := range n { // commits and recoveries alternate
		found := Outcome{namedToken(fmt.Sprint("found ", i)), st.Revision}
		st = &State{Commit: namedToken(fmt.Sprint("found ", i+1)), Revision: st.Revision + 3, Resolved: remember(st.Resolved, found)}
		if len(st.Resolved) > MaxResolved {
			t.Fatalf("%d outcomes are kept", len(st.Resolved))
		}
	}
	for i := range n {
		revision := uint64(1 + 3*i)
		known := i >= n-MaxResolved
		for _, c := range []struct {
			commit   string
			revision uint64
			yes      bool
		}{{fmt.Sprint("found ", i), revision, true}, {"lost", revision, false}, {"lost", revision + 1, false}} {
			if yes, k := st.Happened(namedToken(c.commit), c.revision); yes != (c.yes && known) || k != known {
				t.Errorf("%s at revision %d: happened %v, known %v; want %v, %v", c.commit, c.revision, yes, k, c.yes && known, known)
			}
		}
	}
}

func namedToken(name string) Token {
	sum := sha256.Sum256([]byte(name))
	return Token(sum[:16])
}
