//go:build unix

package holdfast_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// storedPayloadFiles returns the content of every payload object, shortest
// first.
func storedPayloadFiles(t *testing.T, dir string) (contents []string) {
	files, err := filepath.Glob(filepath.Join(dir, disk.NamespaceDir, disk.ObjectsDir, "*", disk.PayloadFile))
	mustDo(t, err)
	for _, file := range files {
		contents = append(contents, string(storetest.MustRead(t, file)))
	}
	slices.SortFunc(contents, func(a, b string) int { return len(a) - len(b) })
	return contents
}

func TestPacking(t *testing.T) {
	t.Parallel()
	digits := func(n int) string { return strings.Repeat("1", n) }
	array := func(payloads []string) string { return "[" + strings.Join(payloads, ",") + "]" }
	large, fifteen := digits(disk.SmallPayload+1), slices.Repeat([]string{digits(disk.SmallPayload)}, 15)
	rest := digits(disk.MaxBatchObject - len(array(fifteen)) - 1)
	full := append(slices.Clone(fifteen), rest)
	for name, c := range map[string]struct{ payloads, want []string }{
		"one is stored verbatim": {[]string{" 1.0\n"}, []string{" 1.0\n"}},
		"several share an array": {[]string{"1", " {} ", "3"}, []string{"[1, {} ,3]"}},
		"a large one is alone":   {[]string{"1", large, "2"}, []string{"[1,2]", large}},
		"exactly full":           {full, []string{array(full)}},
		"one byte too many":      {append(slices.Clone(fifteen), rest+"1"), []string{rest + "1", array(fifteen)}},
	} {
		t.Run(name, func(t *testing.T) {
			s, dir := storetest.New(t, nil)
			var batch []queue.Message
			for i, p := range c.payloads { // IDs sort against the delivery order
				batch = append(batch, queue.Message{ID: fmt.Sprint(99 - i), Payload: []byte(p)})
			}
			mustEnqueue(t, s, "mail", batch...)
			if got := storedPayloadFiles(t, dir); !slices.Equal(got, c.want) {
				t.Errorf("got objects %.20q, want %.20q", got, c.want)
			}
			for i, d := range mustClaim(t, s, "mail", queue.ClaimOptions{Max: len(batch)}) {
				if string(d.Payload) != c.payloads[i] {
					t.Errorf("message %d has the payload %.20q", i, d.Payload)
				}
			}
		})
	}
}

func TestPackingKeepsOnlyFinalPayloads(t *testing.T) {
	s, dir := storetest.New(t, nil)
	mustEnqueue(t, s, "mail", small("a"), queue.Message{ID: "a", Payload: []byte("1"), IfExists: queue.Replace})
	r := mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt
	mustDo(t, second(s.Update(t.Context(), queue.CheckpointChange{Receipt: r, Checkpoint: []byte("22")},
		queue.CheckpointChange{Receipt: r, Checkpoint: []byte("333")}, queue.FailChange{Receipt: r})))
	if got, want := storedPayloadFiles(t, dir), []string{"1", "333"}; !slices.Equal(got, want) {
		t.Errorf("got objects %q, want %q", got, want)
	}
}
