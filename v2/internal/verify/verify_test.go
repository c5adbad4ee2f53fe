//go:build unix

package verify_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
)

var must = disktest.Must

// fixture is a store with 30 messages in the queue "fill", and a, b, c and big
// in the queue "mail". Message c has failed, and shares an object with a and b.
type fixture struct {
	*testing.T
	store *holdfast.Store

	batch, big, manifest, segment string // paths within the namespace
}

func message(id string, size int) queue.Message {
	return queue.Message{ID: id, Payload: []byte(`"` + strings.Repeat("x", size-2) + `"`)}
}

const bigSize = 1<<20 + 1

func newFixture(t *testing.T) *fixture {
	ctx, dir := t.Context(), filepath.Join(t.TempDir(), "store")
	s, err := holdfast.Create(ctx, dir, nil)
	must(t, err)
	must(t, disktest.Err(s.EnqueueBatch(ctx, "fill", slices.Repeat([]queue.Message{message("", 10)}, 30))),
		disktest.Err(s.EnqueueBatch(ctx, "mail", []queue.Message{message("a", 10), message("b", 10), message("c", 10), message("big", bigSize)})))
	d, err := s.Load(ctx, "mail", "c", queue.LoadOptions{})
	must(t, err, disktest.Err(s.Fail(ctx, d.Receipt, queue.FailOptions{})), s.Close())
	f := &fixture{T: t, store: s}
	f.editPayload("a", func(p *core.Payload) { f.batch = "objects/" + p.Object + "/payload.json" })
	f.editPayload("big", func(p *core.Payload) { f.big = "objects/" + p.Object + "/payload.json" })
	f.manifest, f.segment = disktest.Flush(t, f.at(""))
	f.store, err = holdfast.Open(ctx, dir, nil)
	must(t, err)
	t.Cleanup(func() { f.store.Close() })
	return f
}

func (f *fixture) at(name string) string {
	return filepath.Join(f.store.Dir(), disk.NamespaceDir, name)
}

func (f *fixture) write(name, content string) {
	must(f, os.MkdirAll(filepath.Dir(f.at(name)), 0o700), os.WriteFile(f.at(name), []byte(content), 0o600))
}

func (f *fixture) editPayload(id string, change func(*core.Payload)) {
	disktest.EditRecord(f, f.at(""), "slot mail "+id, func(s *core.Slot) { change(s.Pending.Payload) })
}

// wantFaults verifies the store. Each want is the start of a fault formatted as
// "code file id". It also checks the progress, and that no file changed.
func (f *fixture) wantFaults(want ...string) filestore.Report {
	f.Helper()
	before := disktest.Files(f, f.store.Dir())
	var last int64
	r, err := holdfast.VerifyDir(f.Context(), f.store.Dir(), nil, filestore.VerifyOptions{Workers: 3, Progress: func(done, total int64) {
		if done <= last || done > total {
			f.Errorf("progress went from %d to %d of %d", last, done, total)
		}
		last = done
	}})
	must(f, err)
	matches := func(got filestore.Fault, want string) bool {
		return strings.HasPrefix(got.Code+" "+got.File+" "+got.ID, want)
	}
	if r.OK != (len(want) == 0) || !slices.EqualFunc(r.Faults, want, matches) || last != r.PayloadBytes {
		f.Errorf("got %+v after %d bytes, want faults %q", r, last, want)
	}
	if !maps.Equal(before, disktest.Files(f, f.store.Dir())) {
		f.Error("Verify changed the store")
	}
	return r
}

func TestDamagedObjects(t *testing.T) {
	symlink := func(f *fixture, path string) {
		moved := filepath.Join(f.TempDir(), "moved")
		must(f, os.Rename(path, moved), os.Symlink(moved, path))
	}
	for name, damage := range map[string]func(f *fixture, path string){
		"flipped bit":       func(f *fixture, path string) { disktest.Rewrite(f, path, disktest.FlipBit) },
		"truncated":         func(f *fixture, path string) { must(f, os.Truncate(path, 5)) },
		"missing file":      func(f *fixture, path string) { must(f, os.Remove(path)) },
		"missing directory": func(f *fixture, path string) { must(f, os.RemoveAll(filepath.Dir(path))) },
		"FIFO":              func(f *fixture, path string) { must(f, os.Remove(path), unix.Mkfifo(path, 0o600)) },
		"symlink":           symlink,
		"directory symlink": func(f *fixture, path string) { symlink(f, filepath.Dir(path)) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			damage(f, f.at(f.big))
			f.wantFaults("payload " + f.big + " big")
			for kind := range 2 {
				f := newFixture(t)
				file := []string{f.segment, f.manifest}[kind]
				damage(f, f.at(file))
				if r := f.wantFaults("index "); r.Orphans != -1 || !strings.Contains(fmt.Sprint(r.Faults), file) {
					t.Errorf("got %+v, want unknown orphans and a fault that names %s", r, file)
				}
			}
		})
	}
}

func TestFaults(t *testing.T) {
	for name, test := range map[string]func(f *fixture){
		"none": func(f *fixture) {
			must(f, os.Remove(f.at(disk.ReserveFile)))
			r := f.wantFaults()
			if r.Messages != 33 || r.Failed != 1 || r.IndexObjects < 4 || r.Objects != r.IndexObjects+3 || r.PayloadBytes != 330+bigSize {
				f.Errorf("got %+v", r)
			}
		},
		"one payload of an object": func(f *fixture) {
			disktest.Rewrite(f, f.at(f.batch), disktest.FlipBit)
			f.wantFaults("payload " + f.batch + " b")
		},
		"sorted by message": func(f *fixture) {
			must(f, os.Remove(f.at(f.batch)), os.Remove(f.at(f.big)))
			in := "payload " + f.batch
			f.wantFaults(in+" a", in+" b", "payload "+f.big, in+" c")
		},
		"overlapping payloads": func(f *fixture) {
			f.editPayload("b", func(p *core.Payload) { p.Offset = 1 })
			f.wantFaults("index " + f.batch)
		},
		"wrong counter": func(f *fixture) {
			disktest.EditRecord(f, f.at(""), "queue mail", func(q *core.Queue) { q.Counters.Enqueued++ })
			f.wantFaults("index state.json")
		},
		"lost record": func(f *fixture) {
			disktest.EditState(f, f.at(""), func(st *disk.State) { st.Tree.Set("slot mail a", nil, true) })
			f.wantFaults("index state.json")
		},
		"damaged state": func(f *fixture) {
			disktest.Rewrite(f, f.at(disk.StateFile), disktest.FlipBit)
			f.wantFaults("state state.json")
		},
		"unexpected files": func(f *fixture) {
			holder := "holders/" + disk.Token{1}.String()
			for _, name := range []string{".state-x.tmp", "old/x", holder + "/x", "holders/notes"} {
				f.write(name, "")
			}
			f.wantFaults("file .state-x.tmp", "file old", "file "+holder, "file holders/notes")
		},
		"wrong file types": func(f *fixture) {
			must(f, os.RemoveAll(f.at("holders")))
			f.wantFaults("directory holders")
			f.write("holders", "")
			must(f, os.Remove(f.at("reserve")), unix.Mkfifo(f.at("reserve"), 0o600))
			f.wantFaults("file holders", "file reserve")
		},
		"wrong lock size": func(f *fixture) {
			for _, content := range []string{disk.BlankRecord[:100], disk.BlankRecord + " "} {
				f.write(disk.LockFile, content)
				f.wantFaults("lock " + disk.LockFile)
			}
		},
		"dead owner": func(f *fixture) {
			f.write(disk.LockFile, string(disk.EncodeOwner(disk.Owner{Token: disk.Token{1}.String()})))
			if r := f.wantFaults(); r.Confirmed || r.Owner == nil {
				f.Errorf("got %+v, want an unconfirmed revision and its owner", r)
			}
		},
		"foreign orphans": func(f *fixture) {
			f.write("objects/file", "")
			f.write("objects/dir/index.json", "123")
			if r := f.wantFaults(); r.Orphans != 2 || r.OrphanBytes != 3 {
				f.Errorf("got %+v, want 2 orphans of 3 bytes", r)
			}
		},
	} {
		t.Run(name, func(t *testing.T) { test(newFixture(t)) })
	}
}

// With a matching checksum, Verify accepts exactly what Enqueue can accept.
func TestPayloadSyntax(t *testing.T) {
	f := newFixture(t)
	for text, valid := range map[string]bool{
		`{"a":1,"a":"\ud800"}`: true, strings.Repeat("[", 2000) + strings.Repeat("]", 2000): true,
		"\"\xff\"": false, "1 2": false, "[1": false,
	} {
		text += strings.Repeat(" ", bigSize-len(text))
		f.write(f.big, text)
		f.editPayload("big", func(p *core.Payload) { p.Sum = disk.Checksum([]byte(text)) })
		if valid {
			f.wantFaults()
		} else {
			f.wantFaults("payload " + f.big)
		}
	}
}

// Sandboxes that forbid hard links skip this test by its name.
func TestVerifyHardLink(t *testing.T) {
	f, dir := newFixture(t), t.TempDir()
	must(t, os.Link(f.at(f.big), dir+"/a"), os.Link(f.at("reserve"), dir+"/b"))
	f.wantFaults("payload "+f.big, "file reserve")
}

func TestCommitsContinueButCollectWaits(t *testing.T) {
	s, ctx := newFixture(t).store, t.Context()
	meanwhile := sync.OnceFunc(func() {
		if _, err := s.Clear(ctx, "mail", queue.ClearOptions{}); err != nil {
			t.Error(err)
		}
		if _, err := filestore.Of(s).Collect(ctx, filestore.CollectOptions{}); !errors.Is(err, holdfast.ErrDeferred) {
			t.Errorf("Collect: %v, want ErrDeferred", err)
		}
	})
	r, err := filestore.Of(s).Verify(ctx, filestore.VerifyOptions{Workers: 1, Progress: func(_, _ int64) { meanwhile() }})
	if err != nil || !r.OK || r.Messages != 33 {
		t.Errorf("got %+v, %v; want the revision before Clear", r, err)
	}
	cancelled, cancel := context.WithCancel(ctx)
	defer cancel()
	if _, err := filestore.Of(s).Verify(cancelled, filestore.VerifyOptions{Progress: func(_, _ int64) { cancel() }}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
	must(t, disktest.Err(filestore.Of(s).Collect(ctx, filestore.CollectOptions{})))
}

func TestInvalidWorkers(t *testing.T) {
	s := newFixture(t).store
	for _, n := range []int{-1, 65} {
		if _, err := filestore.Of(s).Verify(t.Context(), filestore.VerifyOptions{Workers: n}); !errors.Is(err, queue.ErrInvalid) {
			t.Errorf("%d workers: %v, want ErrInvalid", n, err)
		}
	}
}
