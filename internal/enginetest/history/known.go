package history

import (
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"example.com/holdfast/queue"
)

// Known shares receipts, generations and failures between callers, so that
// steps also use other callers' receipts and stale ones.
type Known struct {
	mu       sync.Mutex
	receipts []string
	failed   []queue.Ref // likely to have failed
	refs     []queue.Ref // enqueued or claimed
	roots    []queue.Ref // the first of each flow or batch
}

// otherNamespace is the second failed namespace.
const otherNamespace = "aside"

// Learn remembers the receipts, generations and failures in a result.
func (k *Known) Learn(a Result) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.receipts = append(k.receipts, a.Receipts()...)
	k.refs = append(k.refs, a.Refs...)
	for _, text := range a.Receipts() {
		r, _ := queue.ParseReceipt(text) // it came from Receipt.String
		k.refs = append(k.refs, r.Ref())
	}
	for _, x := range a.Reaped { // its receipt is still valid, so make it recent again
		for _, text := range slices.Backward(k.receipts) {
			r, _ := queue.ParseReceipt(text) // it came from Receipt.String
			if r.Queue == x.Queue && r.ID == x.ID {
				k.receipts = append(k.receipts, text)
				break
			}
		}
	}
	if len(a.Refs) > 1 { // probably a flow, whose root can fail without a result that names it
		k.roots = append(k.roots, a.Refs[0])
		k.failed = append(k.failed, a.Refs[0])
	}
	if id, _, _ := strings.Cut(a.Failed, "~"); id != "" { // the result has only a name, so guess
		for _, text := range slices.Backward(k.receipts) {
			if r, _ := queue.ParseReceipt(text); r.ID == id { // it came from Receipt.String
				k.failed = append(k.failed, r.Ref())
				break
			}
		}
	}
	for _, s := range a.Entries {
		ref := queue.Ref{Queue: s.Queue, ID: s.ID, Generation: s.Gen}
		switch {
		case s.Receipt != "" && !slices.Contains(k.receipts, s.Receipt):
			k.receipts = append(k.receipts, s.Receipt)
		case s.Failed != "" && !slices.Contains(k.failed, ref):
			k.failed = append(k.failed, ref)
		}
	}
}

// receipt returns a random recent receipt, or "" if there is none.
func (k *Known) receipt(rng *rand.Rand) string { return k.receiptBefore(rng.IntN(5)) }

// receiptBefore returns the receipt n before the latest, or the oldest.
func (k *Known) receiptBefore(n int) string {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.receipts) == 0 {
		return ""
	}
	return k.receipts[max(0, len(k.receipts)-1-n)]
}

// failure returns a message that is likely to have failed.
func (k *Known) failure(rng *rand.Rand, name string, ids []string) queue.Ref {
	k.mu.Lock()
	defer k.mu.Unlock()
	if n := len(k.failed); n > 0 && rng.IntN(3) > 0 {
		return k.failed[max(0, n-1-rng.IntN(3))]
	}
	return queue.Ref{Queue: name, ID: pick(rng, ids...)}
}

// ref returns a random recent generation or root, or zero if there is none.
func (k *Known) ref(rng *rand.Rand, root bool) queue.Ref {
	k.mu.Lock()
	defer k.mu.Unlock()
	if root {
		return nth(k.roots, max(0, len(k.roots)-1-rng.IntN(2)))
	}
	return nth(k.refs, max(0, len(k.refs)-1-rng.IntN(6)))
}
