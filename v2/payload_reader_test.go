//go:build unix

package holdfast_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// claimedPayloads returns a store with one large and two small claimed messages.
func claimedPayloads(t *testing.T) (d *simfs.Disk, s *holdfast.Store, w *faultfs.Wrapper, held map[string]queue.Delivery) {
	d, s, w = storetest.SimFixture(t, func(t testing.TB, _ *simfs.Disk, s *holdfast.Store) {
		mustEnqueue(t, s, "mail", queue.Message{ID: "big", Payload: storetest.BigPayload}, small("a"), small("b"))
	})
	held = map[string]queue.Delivery{}
	for _, d := range mustClaim(t, s, "mail", queue.ClaimOptions{Max: 3}) {
		held[d.Receipt.ID] = d
	}
	return d, s, w, held
}

// An open reader is not affected by changes to its message.
func TestOpenPayload(t *testing.T) {
	for name, around := range map[string]func(s *holdfast.Store, r queue.Receipt) error{
		"nothing": func(s *holdfast.Store, r queue.Receipt) error { return nil },
		"superseded": func(s *holdfast.Store, r queue.Receipt) error {
			return s.ReplacePayload(t.Context(), r, []byte(`"newer"`))
		},
		"acked": func(s *holdfast.Store, r queue.Receipt) error { return s.Ack(t.Context(), r) },
		"released": func(s *holdfast.Store, r queue.Receipt) error {
			return s.Release(t.Context(), r, queue.ReleaseOptions{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, s, w, held := claimedPayloads(t)
			for _, id := range []string{"big", "a", "b"} {
				p, err := s.OpenPayload(t.Context(), held[id].Receipt)
				mustDo(t, err)
				var got bytes.Buffer
				_, err = io.CopyN(&got, p, 3)
				mustDo(t, err)
				mustDo(t, around(s, held[id].Receipt))
				if name == "acked" && id == "b" {
					if r, err := s.Collect(t.Context(), holdfast.CollectOptions{}); err != nil || r.Objects != 2 {
						t.Errorf("collect: %+v, %v", r, err)
					}
				}
				_, err = io.Copy(&got, p)
				if want := held[id].Payload; err != nil || !bytes.Equal(got.Bytes(), want) || p.Size() != int64(len(want)) {
					t.Errorf("%s: read %d bytes, %v; want %d", id, got.Len(), err, len(want))
				}
				mustDo(t, p.Close(), p.Close())
				if _, err := p.Read(make([]byte, 1)); !errors.Is(err, fs.ErrClosed) {
					t.Errorf("closed: %v", err)
				}
			}
			for _, path := range w.Open() {
				if strings.HasSuffix(path, disk.PayloadFile) {
					t.Errorf("%s is still open", path)
				}
			}
		})
	}
}

// OpenPayload refuses stale receipts and those of another store.
func TestOpenPayloadRefuses(t *testing.T) {
	_, s, _, held := claimedPayloads(t)
	mustDo(t, s.Ack(t.Context(), held["a"].Receipt), s.Release(t.Context(), held["b"].Receipt, queue.ReleaseOptions{}))
	other := held["big"].Receipt
	other.Store = disk.Token{1}.String()
	for _, c := range []struct {
		r    queue.Receipt
		want error
	}{{held["a"].Receipt, queue.ErrGone}, {held["b"].Receipt, queue.ErrStale}, {other, queue.ErrInvalidReceipt}} {
		if _, err := s.OpenPayload(t.Context(), c.r); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.r, err, c.want)
		}
	}
}

// A damaged payload ends in ErrDamaged, never in io.EOF.
func TestOpenPayloadDamaged(t *testing.T) {
	for name, c := range map[string]struct {
		text []byte
		why  string
	}{
		"changed": {bytes.Replace(storetest.BigPayload, []byte("x"), []byte("y"), 1), "checksum"},
		"short":   {storetest.BigPayload[:100], "ends after 100"},
		"missing": {nil, "missing"},
	} {
		t.Run(name, func(t *testing.T) {
			d, s, _, held := claimedPayloads(t)
			shown, err := s.Show(t.Context(), "mail", "big")
			mustDo(t, err)
			file := storetest.InSim(disk.ObjectsDir + "/" + shown[0].Location + "/" + disk.PayloadFile)
			if d.Remove(file); c.text != nil {
				d.WriteRaw(file, c.text)
			}
			p, err := s.OpenPayload(t.Context(), held["big"].Receipt)
			if err == nil {
				_, err = io.Copy(io.Discard, p)
				if _, again := p.Read(make([]byte, 1)); again != err {
					t.Errorf("read again: %v, want %v", again, err)
				}
				mustDo(t, p.Close())
			}
			if !errors.Is(err, queue.ErrDamaged) || !strings.Contains(err.Error(), c.why) {
				t.Errorf("%v, want %q", err, c.why)
			}
		})
	}
}

// An I/O error is not reported as damage.
func TestOpenPayloadReadError(t *testing.T) {
	_, s, w, held := claimedPayloads(t)
	p, err := s.OpenPayload(t.Context(), held["big"].Receipt)
	mustDo(t, err)
	defer p.Close()
	on := func(want fsguard.Op) func(op fsguard.Op, path string) bool {
		return func(op fsguard.Op, path string) bool { return op == want && strings.HasSuffix(path, disk.PayloadFile) }
	}
	w.Arm(faultfs.FailMatching(on(fsguard.OpRead), unix.EIO, 1))
	if _, err := p.Read(make([]byte, 10)); !errors.Is(err, unix.EIO) || errors.Is(err, queue.ErrDamaged) {
		t.Errorf("read: %v", err)
	}
	w.Arm(faultfs.FailMatching(on(fsguard.OpOpen), unix.EMFILE, 1))
	if _, err := s.OpenPayload(t.Context(), held["a"].Receipt); !errors.Is(err, unix.EMFILE) || errors.Is(err, queue.ErrDamaged) {
		t.Errorf("open: %v", err)
	}
}

// A payload that the same commit replaces has no object yet.
func TestOpenPayloadInSameCommit(t *testing.T) {
	d, s, _, held := claimedPayloads(t)
	var p *holdfast.PayloadReader
	mustDo(t, storetest.InOneBatch(t, d, s,
		func() error { return s.ReplacePayload(t.Context(), held["a"].Receipt, []byte(`"newer"`)) },
		func() (err error) {
			p, err = s.OpenPayload(t.Context(), held["a"].Receipt)
			return err
		})...)
	defer p.Close()
	if got, err := io.ReadAll(p); err != nil || string(got) != `"newer"` {
		t.Errorf("got %s, %v", got, err)
	}
}
