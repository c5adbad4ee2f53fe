//go:build unix

package holdfast_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/disk/disktest"
	"example.com/holdfast/v2/internal/storetest"
)

// The reserve grows with the claims, so all of them can be acked after the disk
// fills, even while another handle is open.
func TestSettlingOnAFullDiskAfterLargeClaims(t *testing.T) {
	testrun.NeedFull(t, "writes large claims")
	t.Parallel()
	d, s := storetest.OnSmallDisk(t, 420)
	c, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{Max: 420, Label: strings.Repeat("w", rules.MaxNameBytes)})
	mustDo(t, err)
	idle, err := holdfast.Open(t.Context(), simDir, storetest.SimOptions(d.Process()))
	mustDo(t, err)
	defer idle.Close()
	mustDo(t, second(idle.Status(t.Context(), queue.StatusOptions{})))
	d.SetFree(0)
	for i, x := range c.Deliveries {
		if err := s.Ack(t.Context(), x.Receipt); err != nil {
			t.Fatalf("ack %d of %d: %v", i, len(c.Deliveries), err)
		}
	}
}

// A call that runs out of descriptors or space does not fail its whole batch.
func TestResourceErrorFailsOneCall(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.EMFILE, syscall.ENOSPC} {
		t.Run(errno.Error(), func(t *testing.T) {
			d, s, w := wrappedSimStore(t)
			mustDo(t, second(s.Enqueue(t.Context(), "mail", small("a"))))
			held := mustClaim(t, s, "mail", queue.ClaimOptions{})
			w.Arm(faultfs.FailMatching(func(op fsguard.Op, path string) bool {
				return op == fsguard.OpCreate && strings.HasSuffix(path, disk.PayloadFile)
			}, errno, 0))
			errs := storetest.InOneBatch(t, d, s,
				func() error { return s.Ack(t.Context(), held[0].Receipt) },
				func() error { _, err := s.Enqueue(t.Context(), "mail", small("b")); return err },
			)
			if errs[0] != nil || !errors.Is(errs[1], errno) {
				t.Errorf("ack: %v; enqueue: %v", errs[0], errs[1])
			}
		})
	}
}

// A forged payload size causes neither a huge allocation nor a panic.
func TestHugeSizeInTheState(t *testing.T) {
	s, dir := storetest.New(t, nil)
	mustDo(t, second(s.Enqueue(t.Context(), "mail", queue.Message{ID: "a", Payload: []byte(`"1234567"`)})))
	path := filepath.Join(dir, disk.NamespaceDir, disk.StateFile)
	text := string(storetest.MustRead(t, path))
	huge := strings.NewReplacer(`"size":9,`, `"size":9007199254740990,`, `"bytes":9}`, `"bytes":9007199254740990}`)
	forged := disktest.WithValidSum(huge.Replace(text))
	if !strings.Contains(forged, "9007199254740990") {
		t.Fatal("the size was not found in the state")
	}
	mustDo(t, os.WriteFile(path, []byte(forged), 0o600))
	r, err := holdfast.VerifyDir(t.Context(), dir, nil, filestore.VerifyOptions{})
	if err != nil || r.OK || len(r.Faults) != 1 || !strings.Contains(r.Faults[0].Reason, "ends after 9 of 9007199254740990") {
		t.Errorf("verify: %+v, %v", r, err)
	}
	c, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{})
	if err != nil || len(c.Damaged) != 1 {
		t.Errorf("claim: %+v, %v", c, err)
	}
	if err := s.Purge(t.Context(), queue.Ref{Queue: "mail", ID: "a"}); err != nil {
		t.Error(err)
	}
}

// A commit that would overflow a counter is refused.
func TestCounterOverflow(t *testing.T) {
	for _, change := range [][2]string{
		{`"revision":"3"`, `"revision":"18446744073709551615"`},
		{`"next":1`, `"next":9007199254740991`},
	} {
		dir := filepath.Join(t.TempDir(), "store")
		s, err := holdfast.Create(t.Context(), dir, nil)
		mustDo(t, err)
		mustEnqueue(t, s, "mail", small("a"))
		mustDo(t, filestore.Of(s).Set(t.Context(), filestore.Settings{OnDeadOwner: filestore.AutoRecover}))
		s.Close()
		path := filepath.Join(dir, disk.NamespaceDir, disk.StateFile)
		text := string(storetest.MustRead(t, path))
		forged := disktest.WithValidSum(strings.Replace(text, change[0], change[1], 1))
		if !strings.Contains(forged, change[1]) {
			t.Fatalf("%s is not in the state", change[0])
		}
		mustDo(t, os.WriteFile(path, []byte(forged), 0o600))
		s, err = holdfast.Open(t.Context(), dir, nil)
		mustDo(t, err)
		if _, err := s.Enqueue(t.Context(), "mail", small("b")); !errors.Is(err, queue.ErrFull) {
			t.Errorf("%s: %v", change[1], err)
		}
		if got := string(storetest.MustRead(t, path)); got != forged {
			t.Errorf("%s: the state changed", change[1])
		}
		s.Close()
	}
}

func TestPayloadsAreNotShared(t *testing.T) {
	d, s, _ := wrappedSimStore(t)
	var first, second queue.Delivery
	load := func(to *queue.Delivery) func() error {
		return func() (err error) {
			*to, err = s.Load(t.Context(), "mail", "a", queue.LoadOptions{Lease: queue.NoDeadline, WithoutHolder: true})
			return err
		}
	}
	errs := storetest.InOneBatch(t, d, s,
		func() error { _, err := s.Enqueue(t.Context(), "mail", small("a")); return err }, load(&first), load(&second))
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	first.Payload[0] = 'X'
	if string(second.Payload) != `{"id":"a"}` {
		t.Errorf("the second delivery's payload became %s", second.Payload)
	}
}

// An open store refuses an older state.json, which would reissue receipts.
func TestOlderStateIsRefused(t *testing.T) {
	s, dir := storetest.New(t, nil)
	path := filepath.Join(dir, disk.NamespaceDir, disk.StateFile)
	mustEnqueue(t, s, "mail", small("a"))
	old := storetest.MustRead(t, path)
	held := mustClaim(t, s, "mail", queue.ClaimOptions{})
	newer := storetest.MustRead(t, path)
	replace := func(text []byte) {
		t.Helper()
		mustDo(t, errors.Join(os.WriteFile(path+".put", text, 0o600), os.Rename(path+".put", path)))
	}
	replace(old)
	if _, err := s.Claim(t.Context(), "mail", queue.ClaimOptions{}); !errors.Is(err, queue.ErrReplaced) {
		t.Errorf("claim over an older state: %v, want ErrReplaced", err)
	}
	replace(newer)
	mustDo(t, s.Ack(t.Context(), held[0].Receipt))
}
