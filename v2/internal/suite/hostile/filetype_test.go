//go:build unix

package hostile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// fileTypeStore has one object per message. A dead process has claimed "held",
// and "a" and "b" are pending. object is the object of "a".
type fileTypeStore struct {
	dir            string
	object, holder string
}

func newFileTypeStore(t *testing.T) fileTypeStore {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "good")
	var o *holdfast.Options
	set := storetest.OwnHolders(&o)
	s, err := holdfast.Create(t.Context(), dir, o)
	mustDo(t, err)
	mustEnqueue(t, s, "mail", small("held"))
	mustClaim(t, s, "mail", queue.ClaimOptions{Lease: time.Hour})
	mustEnqueue(t, s, "mail", small("a"))
	mustEnqueue(t, s, "mail", small("b"))
	shown, err := s.Show(t.Context(), queue.Ref{Queue: "mail", ID: "a"})
	mustDo(t, err, s.Close())
	set.CloseAll()
	holders, err := os.ReadDir(filepath.Join(dir, disk.NamespaceDir, disk.HoldersDir))
	if err != nil || len(holders) != 1 {
		t.Fatal(holders, err)
	}
	return fileTypeStore{dir, shown.Location, holders[0].Name()}
}

// replacedPaths lists the results of replacing each path with another file type.
var replacedPaths = []struct {
	name    string
	dir     bool
	path    func(o fileTypeStore) string // in the namespace
	results string                       // one result per element of fileTypeCalls
	link    string                       // the results for a hard link
}{
	// A symlink to the root is allowed; see symlinkedRootResults.
	{"root", true, under(".."), "replaced replaced unsafe unsafe unsafe unsafe unsafe replaced replaced replaced", ""},
	{"namespace", true, under(""), "replaced replaced unsafe unsafe unsafe unsafe unsafe replaced replaced replaced", ""},
	{"format", false, under(disk.FormatFile), "replaced replaced unsafe unsafe unsafe exists exists replaced replaced replaced",
		"unsafe unsafe unsafe unsafe unsafe exists exists unsafe unsafe unsafe"},
	{"state", false, under(disk.StateFile), "unsafe unsafe unsafe unsafe unsafe exists exists unsafe unsafe unsafe",
		"unsafe unsafe unsafe unsafe unsafe exists exists unsafe unsafe unsafe"},
	// After ErrReplaced the handle reopens its files.
	{"lock", false, under(disk.LockFile), "replaced unsafe unsafe unsafe unsafe exists exists replaced unsafe unsafe",
		"unsafe unsafe unsafe unsafe unsafe exists exists unsafe unsafe unsafe"},
	// Reads and settlements do not need the reserve.
	{"reserve", false, under(disk.ReserveFile), "done done fault done done exists exists done unsafe unsafe",
		"done done fault done done exists exists done unsafe unsafe"},
	{"objects", true, under(disk.ObjectsDir), "replaced replaced unsafe unsafe unsafe exists exists replaced replaced replaced", ""},
	// Only one message is damaged. A hard link is reversible, so it is not damage.
	{"object", true, func(o fileTypeStore) string { return disk.ObjectsDir + "/" + o.object },
		"done damage fault done done exists exists done done damage", ""},
	{"payload", false, func(o fileTypeStore) string { return disk.ObjectsDir + "/" + o.object + "/" + disk.PayloadFile },
		"done damage fault done done exists exists done done damage", "done unsafe fault done done exists exists done done unsafe"},
	// No holder can be created or proven dead.
	{"holders", true, under(disk.HoldersDir), "done done fault done done exists exists no-proof done unsafe", ""},
	{"holder", false, func(o fileTypeStore) string { return disk.HoldersDir + "/" + o.holder },
		"done done fault done done exists exists no-proof done done", "done done fault done done exists exists no-proof done done"},
}

func under(name string) func(fileTypeStore) string { return func(fileTypeStore) string { return name } }

const symlinkedRootResults = "done done done done done exists exists done done done"

// replacements create a replacement at path. The original has been moved to was.
var replacements = map[string]func(path, was string) error{
	"symlink":   symlinkTo,
	"FIFO":      fifoInstead,
	"device":    deviceInstead,
	"socket":    socketInstead,
	"directory": dirInstead,  // for a file
	"file":      fileInstead, // for a directory
}

// deviceInstead creates a null device, which would accept opens and writes.
func deviceInstead(path, _ string) error {
	return makeNode(unix.Mknod, path)
}

func makeNode[D int | uint64](mknod func(string, uint32, D) error, path string) error {
	return mknod(path, unix.S_IFCHR|0o600, D(unix.Mkdev(1, 3)))
}

// fileTypeCalls lists calls on open handles and every way to open a store.
var fileTypeCalls = []struct {
	name string
	do   func(ctx context.Context, dir string, s, reader *holdfast.Store) error
}{
	{"status", func(ctx context.Context, _ string, _, reader *holdfast.Store) error {
		return second(filestore.Of(reader).Inspect(ctx, filestore.InspectOptions{Orphans: true}))
	}},
	{"show", func(ctx context.Context, _ string, _, reader *holdfast.Store) error {
		shown, err := reader.Show(ctx, queue.Ref{Queue: "mail", ID: "a"})
		if err == nil && strings.Contains(shown.Error, "damaged") {
			err = errDamaged
		}
		return err
	}},
	{"verify", func(ctx context.Context, dir string, _, _ *holdfast.Store) error {
		r, err := holdfast.VerifyDir(ctx, dir, nil, filestore.VerifyOptions{})
		if err == nil && !r.OK {
			err = fmt.Errorf("%w: %+v", errFault, r.Faults)
		}
		return err
	}},
	{"open", func(ctx context.Context, dir string, _, _ *holdfast.Store) error {
		return closing(holdfast.Open(ctx, dir, nil))
	}},
	{"open or create", func(ctx context.Context, dir string, _, _ *holdfast.Store) error {
		return closing(holdfast.OpenOrCreate(ctx, dir, nil))
	}},
	{"create", func(ctx context.Context, dir string, _, _ *holdfast.Store) error {
		return closing(holdfast.Create(ctx, dir, nil))
	}},
	{"resume", func(ctx context.Context, dir string, _, _ *holdfast.Store) error {
		return closing(holdfast.ResumeCreate(ctx, dir, nil))
	}},
	{"reap", func(ctx context.Context, _ string, s, _ *holdfast.Store) error {
		reaped, err := s.Reap(ctx, queue.ReapOptions{})
		if err == nil && len(reaped) == 0 {
			err = errNoProof
		}
		return err
	}},
	{"enqueue", func(ctx context.Context, _ string, s, _ *holdfast.Store) error {
		return second(s.Enqueue(ctx, "post", queue.Message{Payload: []byte("1")}))
	}},
	{"claim", func(ctx context.Context, _ string, s, _ *holdfast.Store) error {
		c, err := s.Claim(ctx, "mail", queue.ClaimOptions{Max: 9})
		if err == nil && len(c.Damaged) > 0 {
			err = errDamaged
		}
		return err
	}},
}

var (
	errDamaged = errors.New("one payload is damaged")
	errFault   = errors.New("verify found a fault")
	errNoProof = errors.New("no proof of death")
)

func closing(s *holdfast.Store, err error) error {
	if err == nil {
		err = s.Close()
	}
	return err
}

// errorName returns a one-word name for err.
func errorName(err error) string {
	for word, is := range map[string]error{
		"unsafe": queue.ErrUnsafe, "corrupt": queue.ErrCorrupt, "replaced": queue.ErrReplaced, "no-store": queue.ErrNoStore, "exists": queue.ErrExists,
		"not-empty": queue.ErrNotEmpty, "interrupted": holdfast.ErrInterruptedInit, "damage": errDamaged, "fault": errFault, "no-proof": errNoProof,
	} {
		if errors.Is(err, is) {
			return word
		}
	}
	if err != nil {
		return "untyped(" + err.Error() + ")"
	}
	return "done"
}

func TestWrongFileType(t *testing.T) {
	t.Parallel()
	good := newFileTypeStore(t)
	for i, place := range replacedPaths {
		for j, fileType := range slices.Sorted(maps.Keys(replacements)) {
			if !testrun.Exhaustive() && fileType != "symlink" && (i+j)%3 != 0 {
				continue
			}
			if fileType == "directory" && place.dir || fileType == "file" && !place.dir {
				continue
			}
			t.Run(place.name+"/"+fileType, func(t *testing.T) {
				want := place.results
				if place.name == "root" && fileType == "symlink" {
					want = symlinkedRootResults
				}
				checkReplaced(t, good, place.path(good), replacements[fileType], want)
			})
		}
	}
}

// This test is separate because some sandboxes kill a process that calls link.
func TestWrongFileTypeHardLink(t *testing.T) {
	t.Parallel()
	good := newFileTypeStore(t)
	link := func(path, was string) error { return os.Link(was, path) }
	for _, place := range replacedPaths {
		if !place.dir {
			t.Run(place.name, func(t *testing.T) {
				checkReplaced(t, good, place.path(good), link, place.link)
			})
		}
	}
}

func checkReplaced(t *testing.T, good fileTypeStore, path string, fileType func(path, was string) error, want string) {
	t.Helper()
	dir, at := storetest.CopyOf(t, good.dir)
	home := filepath.Dir(dir)
	s, exit := storetest.OpenAsProcess(t, dir)
	defer exit()
	reader, err := holdfast.OpenReadOnly(t.Context(), dir, nil)
	mustDo(t, err)
	defer reader.Close()

	was, odd := filepath.Join(home, "was"), at(path)
	mustDo(t, os.Rename(odd, was))
	if err := fileType(odd, was); errors.Is(err, syscall.EPERM) {
		testrun.Skip(t, "a device node needs root")
	} else if err != nil {
		t.Fatal(err)
	}
	victim, forged := storetest.TreeOf(t, was), treeOfOne(t, odd)
	var got []string
	for _, operation := range fileTypeCalls {
		before := storetest.TreeOf(t, home)
		err := operation.do(t.Context(), dir, s, reader)
		word := errorName(err)
		got = append(got, word)
		switch word {
		case "done", "damage", "no-proof":
		case "fault":
			storetest.Unchanged(t, home, before)
		default:
			if strings.Contains("enqueue claim", operation.name) { // these may write before they fail
				sameContent(t, before, storetest.TreeOf(t, home))
			} else {
				storetest.Unchanged(t, home, before)
			}
			if name := filepath.Base(odd); !strings.Contains(err.Error(), name) && word != "exists" && word != "not-empty" {
				t.Errorf("%s: %v; want %s named", operation.name, err, name)
			}
		}
		if want != symlinkedRootResults {
			storetest.Unchanged(t, was, victim)
		}
	}
	if after := treeOfOne(t, odd); after != forged {
		t.Errorf("the file was %s, is now %s", forged, after)
	}
	if got := strings.Join(got, " "); got != want {
		t.Errorf("the calls did\n%s, want\n%s", got, want)
	}
}

// sameContent compares trees, ignoring the times and holder files that a
// rolled-back call may change.
func sameContent(t *testing.T, before, after map[string]string) {
	t.Helper()
	for path, was := range before {
		sizeAndMtime := regexp.MustCompile(`, size \d+, mtime \d+`)
		if was, is := sizeAndMtime.ReplaceAllString(was, ""), sizeAndMtime.ReplaceAllString(after[path], ""); was != is {
			t.Errorf("%s changed:\n was %s\n  is %q", path, was, is)
		}
	}
	for path := range after {
		if _, ok := before[path]; !ok && filepath.Base(filepath.Dir(path)) != disk.HoldersDir {
			t.Errorf("%s is new", path)
		}
	}
}

// treeOfOne describes the mode, inode and contents of one file.
func treeOfOne(t *testing.T, path string) string {
	t.Helper()
	info, err := os.Lstat(path)
	mustDo(t, err)
	what := fmt.Sprint(info.Mode(), info.Sys().(*syscall.Stat_t).Ino)
	if info.Mode()&fs.ModeType == 0 {
		what += fmt.Sprintf("%x", storetest.MustRead(t, path))
	}
	return what
}
