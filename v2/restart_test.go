//go:build unix

package holdfast_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

func init() {
	roles["example program"] = func(args []string) error {
		log.SetOutput(io.Discard)
		// Each line of input lets one handler finish, so a kill always finds work
		// in progress. The end of input lets all of them finish.
		permits := make(chan struct{})
		go func() {
			for in := bufio.NewScanner(os.Stdin); in.Scan(); {
				permits <- struct{}{}
			}
			close(permits)
		}()
		return run(context.Background(), args[0], func(_ context.Context, m Mail) error {
			<-permits
			_, err := fmt.Println(m.To)
			return err
		})
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The example program is killed repeatedly on a store that was created without
// consent to recover. Every restart must deliver mail, and none may be lost.
func TestExampleProgramSurvivesKills(t *testing.T) {
	t.Parallel()
	kills := 10
	if testrun.Exhaustive() && !testrun.RaceDetector() {
		kills = 200
	}
	ctx, dir := t.Context(), filepath.Join(t.TempDir(), "store")
	rng := rand.New(rand.NewPCG(testrun.Seed(t), 0))
	store, err := holdfast.Create(ctx, dir, nil) // this handle never recovers
	check(t, err)
	defer store.Close()

	unsent, accepted, stale := map[string]bool{}, 0, 0
	for range kills {
		p := testrun.StartRole(t, "example program", dir)
		send := func() {
			_, err := fmt.Fprintln(p.In)
			check(t, err)
			delete(unsent, p.Line(t))
		}
		send() // every start enqueues the welcome mail
		var batch []queue.Message
		for range 12 {
			accepted++
			unsent[strconv.Itoa(accepted)] = true
			batch = append(batch, queue.Message{Payload: fmt.Appendf(nil, `{"to":"%d"}`, accepted)})
		}
		_, err := store.EnqueueBatch(ctx, "mail", batch)
		check(t, err)
		for range 9 + rng.IntN(3) {
			send()
		}
		for range rng.IntN(1 << 14) { // varies the kill point
			runtime.Gosched()
		}
		check(t, p.Cmd.Process.Kill())
		lines, err := p.Rest()
		if testrun.KilledBy(err) != syscall.SIGKILL {
			t.Fatalf("the program exited unexpectedly: %v", err)
		}
		for _, to := range lines {
			delete(unsent, to)
		}
		status, err := store.Status(ctx, queue.StatusOptions{})
		check(t, err)
		if !status.Confirmed {
			stale++
		}
	}

	p := testrun.StartRole(t, "example program", dir)
	check(t, p.In.Close())
	delete(unsent, p.Line(t))
	status, err := store.Wait(ctx, queue.WaitOptions{})
	check(t, err)
	check(t, p.Cmd.Process.Signal(syscall.SIGTERM))
	lines, err := p.Rest()
	check(t, err)
	for _, to := range lines {
		delete(unsent, to)
	}
	if failed := status.Queues["mail"].Failed; len(unsent) > 0 || failed > 0 {
		t.Errorf("%d failed; never sent: %v", failed, unsent)
	}
	report, err := filestore.Of(store).Verify(ctx, filestore.VerifyOptions{})
	if err != nil || !report.OK {
		t.Errorf("Verify = %+v, %v", report, err)
	}
	t.Logf("%d kills, %d inside a commit; %d mails accepted, %d lost", kills, stale, accepted, len(unsent))
}

func TestConsentAppliesToOneHandle(t *testing.T) {
	ctx, dir := t.Context(), filepath.Join(t.TempDir(), "store")
	strict, err := holdfast.Create(ctx, dir, nil)
	check(t, err)
	defer strict.Close()
	consenting, err := holdfast.Open(ctx, dir, &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	check(t, err)
	defer consenting.Close()
	for range 2 {
		check(t, storetest.LeaveDeadOwner(dir))
		if err := strict.Pause(ctx, "mail", queue.PauseOptions{}); !errors.Is(err, holdfast.ErrStaleLock) {
			t.Fatalf("without consent: %v, want ErrStaleLock", err)
		}
		check(t, consenting.Pause(ctx, "mail", queue.PauseOptions{}))
		check(t, strict.Resume(ctx, "mail", queue.ResumeOptions{}))
	}
}

func TestConsentFinishesInterruptedCreation(t *testing.T) {
	ctx, dir := t.Context(), filepath.Join(t.TempDir(), "store")
	check(t, os.MkdirAll(filepath.Join(dir, ".fs-safe-queue-v2", "objects"), 0o700))
	if _, err := holdfast.OpenOrCreate(ctx, dir, nil); !errors.Is(err, holdfast.ErrInterruptedInit) {
		t.Fatalf("without consent: %v, want ErrInterruptedInit", err)
	}
	store, err := holdfast.OpenOrCreate(ctx, dir, &holdfast.Options{OnDeadOwner: holdfast.AutoRecover})
	check(t, err)
	check(t, store.Close())
}
