//go:build unix

package damage

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/index"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

// filled returns the directory of a closed store with n messages in the queue q.
func filled(t *testing.T, n int) string {
	dir := filepath.Join(t.TempDir(), "store")
	s := must(holdfast.Create(ctx, dir, nil))
	defer s.Close()
	for batch := range slices.Chunk(storetest.Smalls(n), 500) {
		must(s.EnqueueBatch(ctx, "q", batch))
	}
	return dir
}

func intoMemory(t *testing.T, dir string, o *holdfast.Options) (transfer.SalvageReport, queue.Store, error) {
	from, err := holdfast.OpenDamaged(ctx, dir, o)
	if err != nil {
		return transfer.SalvageReport{}, nil, err
	}
	defer from.Close()
	to := memory.New(nil)
	t.Cleanup(func() { to.Close() })
	report, err := transfer.Salvage(ctx, from, to, filepath.Join(t.TempDir(), "lost"), transfer.Options{})
	return report, to, err
}

func editFile(path string, edit func(data []byte)) {
	data := must(os.ReadFile(path))
	edit(data)
	check(os.WriteFile(path, data, 0o600))
}

func TestOneBadBlockInTheOldestLevel(t *testing.T) {
	testrun.NeedFull(t, "builds a large store")
	storetest.SkipUnderRace(t)
	const messages = 20_000
	dir := filled(t, messages)
	path := func(object string) string { return filepath.Join(dir, disk.NamespaceDir, disk.IndexPath(object)) }
	var state struct{ Levels []index.Level }
	check(json.Unmarshal(storetest.StateTextOf(t, dir), &state))
	oldest := state.Levels[len(state.Levels)-1]
	if oldest.Manifest != nil {
		check(json.Unmarshal(must(os.ReadFile(path(oldest.Manifest.Object))), &oldest.Segments))
	}
	segment := oldest.Segments[slices.IndexFunc(oldest.Segments, func(s index.Segment) bool { return strings.HasPrefix(s.First, "slot ") })]
	editFile(path(segment.Object), func(data []byte) { clear(data[len(data)/2:][:512]) })

	r, _, err := intoMemory(t, dir, nil)
	check(err)
	t.Logf("%d of %d kept their state, %d are doubtful, %d payloads have no record", r.Proven.Pending, messages, r.Doubtful, r.Lost.Payloads)
	if r.Proven.Pending < messages*99/100 || r.Proven.Pending == messages || r.Proven.Pending+r.Doubtful+r.Lost.Payloads != messages || r.Lost.Objects != 1 {
		t.Errorf("report: %+v", r)
	}
	if !r.MayLackMessages || r.MayLackQueues {
		t.Errorf("the report must warn of missing messages, but not of missing queues: %+v", r)
	}
}

// Whatever bit it is, the messages keep their names, and nothing passes for another
// version.
func TestFlippedBitInTheState(t *testing.T) {
	for _, text := range []string{`"slot q `, `"version":`, `"index-`, `"sum":`} {
		dir := filled(t, 3)
		editFile(filesByKind(dir)["state"][0], func(data []byte) { data[bytes.LastIndex(data, []byte(text))+len(text)] ^= 1 })
		r, to, err := intoMemory(t, dir, nil)
		check(err)
		if r.Doubtful != 3 || r.Lost.Objects != 1 {
			t.Errorf("after %s: %+v", text, r)
		}
		for _, m := range storetest.Smalls(3) {
			if _, err := to.Show(ctx, queue.Ref{Queue: "q", ID: m.ID}); err != nil {
				t.Errorf("after %s: %v", text, err)
			}
		}
	}
}

func TestAnotherVersionIsNotDamage(t *testing.T) {
	dir := filled(t, 1)
	file := filesByKind(dir)["state"][0]
	text := bytes.Replace(must(os.ReadFile(file)), []byte(`"index-`), []byte(`"index-9`), 1)
	body := text[:bytes.LastIndex(text, []byte(`],"sum"`))]
	commit, _ := disk.ParseToken(text[len(`{"commit":"`):][:disk.TokenChars])
	check(os.WriteFile(file, fmt.Append(body, disk.StateTrailer(body, commit)), 0o600))
	if _, _, err := intoMemory(t, dir, nil); !errors.Is(err, queue.ErrVersion) {
		t.Errorf("got %v, want ErrVersion", err)
	}
}

func TestReadErrors(t *testing.T) {
	dir := filled(t, 3)
	failing := func(err error) *holdfast.Options {
		payloads := func(op fsguard.Op, path string) bool {
			return op == fsguard.OpRead && strings.HasSuffix(path, disk.PayloadFile)
		}
		return storetest.Options(seam.Options{FS: faultfs.Wrap(fsguard.OS(), faultfs.FailMatching(payloads, err, 1))})
	}
	if r, _, err := intoMemory(t, dir, failing(syscall.EIO)); err != nil || r.Proven.Pending != 2 || r.Lost.Messages != 1 || r.Lost.Objects != 1 {
		t.Errorf("a bad sector: %+v, %v", r, err)
	}
	if _, _, err := intoMemory(t, dir, failing(syscall.ENOMEM)); !errors.Is(err, syscall.ENOMEM) {
		t.Errorf("an error that is not damage: got %v", err)
	}
}

func TestUnreadableDirectories(t *testing.T) {
	dir := filled(t, 3)
	listing := func(op fsguard.Op, _ string) bool { return op == fsguard.OpReadDir }
	o := storetest.Options(seam.Options{FS: faultfs.Wrap(fsguard.OS(), faultfs.FailMatching(listing, syscall.EIO, 100))})
	if r, _, err := intoMemory(t, dir, o); err != nil || r.Proven.Pending != 3 || len(r.Damage) != 1 {
		t.Errorf("with an intact state: %+v, %v", r, err)
	}
	editFile(filesByKind(dir)["state"][0], func(data []byte) { copy(data[bytes.Index(data, []byte(`["slot q `)):], "lost") })
	if r, _, err := intoMemory(t, dir, o); err != nil || r.Doubtful != 2 || r.Lost.Payloads != 1 {
		t.Errorf("with a lost record: %+v, %v", r, err)
	}
}

func TestUnfinishedImportIsReported(t *testing.T) {
	dir := filled(t, 1)
	s := must(holdfast.Open(ctx, dir, nil))
	must(filestore.Of(s).OpenImport(ctx, "q", filestore.NewImportToken()))
	check(s.Close())
	r, to, err := intoMemory(t, dir, nil)
	check(err)
	if r.Proven.Pending != 1 || len(r.Damage) != 1 || !strings.Contains(r.Damage[0], "import") {
		t.Errorf("report: %+v", r)
	}
	must(to.Enqueue(ctx, "q", queue.Message{Payload: []byte("1")}))
}

func TestRunningConsumerIsRefused(t *testing.T) {
	dir := filled(t, 1)
	worker, exit := storetest.OpenAsProcess(t, dir)
	must(worker.Claim(ctx, "q", queue.ClaimOptions{}))
	if _, _, err := intoMemory(t, dir, nil); !errors.Is(err, transfer.ErrInUse) {
		t.Errorf("got %v, want ErrInUse", err)
	}
	exit()
	if r, _, err := intoMemory(t, dir, nil); err != nil || r.Proven.Released != 1 {
		t.Errorf("after its exit: %+v, %v", r, err)
	}
}
