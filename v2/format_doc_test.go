//go:build unix

package holdfast

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/v2/internal/disk"
)

// exampleFiles returns the files of the example in docs/format-v2.md by path.
func exampleFiles(t testing.TB) map[string][]byte {
	files := map[string][]byte{}
	for _, m := range regexp.MustCompile("(?s)```json (\\S+)\n(.*?)```").FindAllSubmatch(mustRead(t, "../docs/format-v2.md"), -1) {
		if m[2][0] == '[' { // arrays are stored without a final newline
			m[2] = bytes.TrimSpace(m[2])
		}
		files[string(m[1])] = m[2]
	}
	return files
}

// exampleStore writes the documented example to a new directory.
func exampleStore(t *testing.T) (dir string, at func(...string) string) {
	dir, at = copyOf(t, t.TempDir())
	for name, data := range exampleFiles(t) {
		mustDo(t, os.MkdirAll(filepath.Dir(at(name)), 0o700), os.WriteFile(at(name), data, 0o600))
	}
	mustDo(t, os.Mkdir(at(disk.HoldersDir), 0o700), os.WriteFile(at(disk.LockFile), []byte(disk.BlankRecord), 0o600))
	return dir, at
}

func TestDocumentedExample(t *testing.T) {
	dir, _ := exampleStore(t)
	mustVerify(t, dir)
	s, err := Open(t.Context(), dir, nil)
	mustDo(t, err)
	defer s.Close()
	for id, want := range map[string]queue.State{"ann": queue.Processing, "bob": queue.Ready} {
		got, err := s.Show(t.Context(), "mail", id)
		if err != nil || got[0].State != want || !bytes.Equal(got[0].Payload, small(id).Payload) {
			t.Errorf("%s: got %+v, %v; want it %s", id, got, err, want)
		}
	}
	files := exampleFiles(t)
	st, err := disk.DecodeState(files[disk.StateFile], nil)
	mustDo(t, err)
	if got, err := disk.EncodeState(nil, st); err != nil || !bytes.Equal(got, files[disk.StateFile]) {
		t.Errorf("the state encodes as %s, %v", got, err)
	}
	if got := disk.EncodeOwner(sampleOwner()); !bytes.Equal(bytes.TrimSpace(got), bytes.TrimSpace(files[disk.LockFile])) {
		t.Errorf("the owner record encodes as %s", got)
	}
}

func sampleOwner() queue.Owner {
	return queue.Owner{
		Token: namedToken("owner").String(), PID: 4711, Host: "phone", Boot: "6f1c2a34-0d1e-4c55-9a77-2d1b8f0e9c11",
		Since: time.Date(2026, 1, 2, 3, 4, 5, 678e6, time.UTC),
	}
}
