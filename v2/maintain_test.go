//go:build unix

package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"example.com/holdfast/internal/crashtest/faultfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/seam"
	"example.com/holdfast/v2/internal/storetest"
)

func init() { roles["claim at"] = claimAt }

// claimAt reads lines "QUEUE MINUTES". For each it sets its clock, claims one
// message at a time until it gets none, and prints how many it got.
func claimAt(args []string) error {
	ctx, clock := context.Background(), &manualClock{storetest.Epoch}
	s, err := holdfast.Open(ctx, args[0], storetest.Options(seam.Options{Clock: clock}))
	if err != nil {
		return err
	}
	for {
		var name string
		var minutes, n int
		if _, err := fmt.Scan(&name, &minutes); err != nil {
			return s.Close()
		}
		clock.Wall = storetest.Epoch.Wall.Add(time.Duration(minutes) * time.Minute)
		for ; ; n++ {
			if c, err := s.Claim(ctx, name, queue.ClaimOptions{}); err != nil {
				return err
			} else if len(c.Deliveries) == 0 {
				break
			} else if name == "ticks" { // frees the ID for a repeated tick
				if err := s.Ack(ctx, c.Deliveries[0].Receipt); err != nil {
					return err
				}
			}
		}
		fmt.Println(n)
	}
}

func TestTicksAndLimitsAcrossProcesses(t *testing.T) {
	t.Parallel()
	s, dir := storetest.New(t, storetest.Options(seam.Options{Clock: storetest.FixedClock{At: storetest.Epoch}}))
	ctx := t.Context()
	mustDo(t, second(s.SetPeriodic(ctx, storetest.EveryMinute("ticks"))),
		s.Configure(ctx, "rate", queue.ConfigureOptions{Rate: &queue.Rate{Count: 2, Per: time.Minute}}), s.Configure(ctx, "slots", queue.ConfigureOptions{Concurrency: new(3)}))
	mustEnqueue(t, s, "rate", storetest.Smalls(20)...)
	mustEnqueue(t, s, "slots", storetest.Smalls(20)...)
	workers := []*testrun.Process{testrun.StartRole(t, "claim at", dir), testrun.StartRole(t, "claim at", dir), testrun.StartRole(t, "claim at", dir)}
	for minute := 1; minute <= 5; minute++ {
		for name, want := range map[string]int{"ticks": 1, "rate": 2, "slots": 3} {
			for _, p := range workers {
				mustDo(t, second(fmt.Fprintln(p.In, name, minute)))
			}
			var got, n int
			for _, p := range workers {
				mustDo(t, second(fmt.Sscan(p.Line(t), &n)))
				got += n
			}
			if got != want {
				t.Fatalf("minute %d: claimed %d from %s, want %d", minute, got, name, want)
			}
		}
		page, err := s.List(ctx, "slots", queue.ListOptions{State: queue.Live, Limit: 3})
		mustDo(t, err)
		for _, e := range page.Entries {
			mustDo(t, s.Ack(ctx, e.Receipt))
		}
	}
}

// Until a limit or a schedule allows a claim, a worker's calls write nothing and
// WaitDue reads the store once.
func TestLimitedWorkerIsIdle(t *testing.T) {
	for name, limit := range map[string]queue.ConfigureOptions{"rate": {Rate: &queue.Rate{Count: 1, Per: time.Minute}}, "concurrency": {Concurrency: new(1)}, "tick": {}} {
		t.Run(name, func(t *testing.T) {
			withWakeFixture(t, *storetest.Options(seam.Options{PollOff: true}), func(t *testing.T, f *wakeFixture) {
				ctx, other := t.Context(), f.other(t)
				mustDo(t, other.Configure(ctx, "mail", limit))
				if name == "tick" {
					mustDo(t, second(other.SetPeriodic(ctx, storetest.EveryMinute("mail"))))
				}
				mustEnqueue(t, other, "mail", storetest.Smalls(2)...)
				held := mustClaim(t, other, "mail", queue.ClaimOptions{Max: 2, Lease: time.Hour})
				f.ops.Arm(faultfs.Plan{})
				mustClaim(t, f.Store, "mail", queue.ClaimOptions{})
				mustDo(t, second(f.Reap(ctx, queue.ReapOptions{})))
				due := f.due(ctx, "mail")
				f.pass(t, time.Minute-time.Millisecond, due)
				f.counted(t, "reads", &storetest.Inside(f.Store).Wake.Checks, 1)
				if f.ops.Count(storetest.WriteOps...) != 0 {
					t.Errorf("an idle worker wrote:\n%s", f.ops.Trace())
				}
				if f.pass(t, time.Millisecond); name == "concurrency" {
					f.parked(t, due)
					mustDo(t, f.Ack(ctx, held[0].Receipt))
				}
				f.over(t, due)
			})
		})
	}
}

func TestFullDiskPostponesTicks(t *testing.T) {
	for _, floor := range []int64{0, -1} {
		withWakeFixture(t, holdfast.Options{MinFreeBytes: floor}, func(t *testing.T, f *wakeFixture) {
			ctx := t.Context()
			claim := func(want int) {
				t.Helper()
				if got := mustClaim(t, f.Store, "mail", queue.ClaimOptions{Max: 9}); len(got) != want {
					t.Fatalf("floor %d: claimed %+v, want %d", floor, got, want)
				}
			}
			mustDo(t, second(f.SetPeriodic(ctx, storetest.EveryMinute("mail"))))
			mustEnqueue(t, f.Store, "mail", small("a"))
			f.disk.SetFree(0)
			f.pass(t, time.Minute)
			claim(1)
			due := f.due(ctx, "mail")
			f.pass(t, 9*time.Second, due)
			f.disk.SetFree(1 << 30)
			f.pass(t, time.Second)
			f.over(t, due)
			claim(1)
		})
	}
}

// Retained results can use up the reserve. Only acks with results are then
// refused, and only until a sweep has deleted the earlier ones.
func TestResultsOnAFullDisk(t *testing.T) {
	d, s := storetest.OnSmallDisk(t, 30)
	ctx, clock := t.Context(), &manualClock{storetest.SimClock.At}
	storetest.Inside(s).Options.Clock = clock
	mustDo(t, s.Configure(ctx, "mail", queue.ConfigureOptions{Retention: new(time.Minute)}))
	held := mustClaim(t, s, "mail", queue.ClaimOptions{Max: 30})
	d.SetFree(0)
	n, result := 0, []byte(`"`+strings.Repeat("x", 4<<10)+`"`)
	ack := func() error { return second(s.Update(ctx, queue.AckChange{Receipt: held[n].Receipt, Result: result})) }
	for n < 28 && ack() == nil {
		n++
	}
	errs := storetest.InOneBatch(t, d, s, ack, func() error { return s.Ack(ctx, held[29].Receipt) })
	if n == 0 || !errors.Is(errs[0], queue.ErrFull) || errs[1] != nil {
		t.Fatalf("after %d results, acks with and without one returned %v; want ErrFull and nil", n, errs)
	}
	clock.Wall = clock.Wall.Add(time.Minute)
	mustDo(t, second(s.Reap(ctx, queue.ReapOptions{})), ack())
}

// A call reports the uncertain commit of a tick, and the tick is not repeated.
func TestUncertainTick(t *testing.T) {
	for _, claims := range []bool{false, true} {
		withWakeFixture(t, holdfast.Options{}, func(t *testing.T, f *wakeFixture) {
			ctx := t.Context()
			mustDo(t, second(f.SetPeriodic(ctx, storetest.EveryMinute("mail"))))
			f.pass(t, time.Minute)
			f.ops.Arm(faultfs.FailMatching(storetest.LastSync(), syscall.EIO, 1))
			var err error
			if claims {
				_, err = f.Claim(ctx, "mail", queue.ClaimOptions{})
			} else {
				_, err = f.Reap(ctx, queue.ReapOptions{})
			}
			u, ok := errors.AsType[*queue.UncertainError](err)
			if !ok || (u.Refused != nil) != claims || (u.Result == nil) != claims {
				t.Fatalf("claims %v: got %#v", claims, err)
			}
			if got := mustClaim(t, f.Store, "mail", queue.ClaimOptions{Max: 9}); len(got) != 1 {
				t.Errorf("claimed %+v, want one tick", got)
			}
		})
	}
}

// WaitOutcome works without write access, and reports no outcome that may not
// be durable.
func TestWaitOutcomeReadOnlyAndStale(t *testing.T) {
	s, dir := storetest.New(t, nil)
	ctx, ref := t.Context(), queue.Ref{Queue: "mail", ID: "a"}
	mustEnqueue(t, s, "mail", queue.Message{ID: "a", Payload: []byte(`1`), Retention: time.Hour})
	reader := byEvent(t, dir, holdfast.OpenReadOnly)
	var got queue.Outcome
	wait := wakeGo(func() (err error) { got, err = reader.WaitOutcome(ctx, ref); return err })
	awaitReads(reader, 1)
	mustDo(t, second(s.Update(ctx, queue.AckChange{Receipt: mustClaim(t, s, "mail", queue.ClaimOptions{})[0].Receipt, Result: []byte(`42`)})), <-wait)
	if got.State != queue.Completed || string(got.Result) != "42" {
		t.Errorf("got %+v", got)
	}
	mustDo(t, storetest.LeaveDeadOwner(dir))
	for _, s := range []*holdfast.Store{s, reader} {
		if got, err := s.WaitOutcome(ctx, ref); !errors.Is(err, holdfast.ErrStaleLock) {
			t.Errorf("read-only %v: got %+v, %v; want ErrStaleLock", s.IsReadOnly(), got, err)
		}
	}
	mustDo(t, second(s.Recover(ctx)))
}

// Collect moves results from the write buffer to segments. However much of the
// reserve they take, the queue drains as they expire.
func TestDrainWithResultsOnAFullDisk(t *testing.T) {
	t.Parallel()
	for size, n := range storetest.Sized(map[int]int{rules.MaxInlineBytes: 100}, map[int]int{rules.MaxInlineBytes: 100, 1 << 10: 2000, 2000: 600}) {
		d := storetest.NewDisk()
		ctx, clock, o := t.Context(), &manualClock{storetest.SimClock.At}, storetest.SimOptions(d.Process())
		storetest.Seams(o).Clock, storetest.Seams(o).MinReserve = clock, disk.MinReserveFile
		s, err := holdfast.Create(ctx, simDir, o)
		mustDo(t, err)
		defer s.Close()
		mustDo(t, s.Configure(ctx, "mail", queue.ConfigureOptions{Retention: new(time.Minute)}))
		mustEnqueue(t, s, "mail", storetest.Smalls(n)...)
		d.SetFree(0)
		var acks []queue.Change
		work := func() error {
			if acks == nil {
				c, err := s.Claim(ctx, "mail", queue.ClaimOptions{Max: 6, Lease: queue.NoDeadline})
				if err != nil {
					return err
				}
				for _, x := range c.Deliveries {
					acks = append(acks, queue.AckChange{Receipt: x.Receipt, Result: []byte(strings.Repeat("1", size))})
				}
			}
			return second(s.Update(ctx, acks...))
		}
		for refused := 0; n > 0; {
			err := work()
			if err == nil {
				n, acks, refused = n-len(acks), nil, 0
				continue
			}
			if refused++; refused > 1 {
				clock.Wall = clock.Wall.Add(time.Minute)
			}
			cleanup := errors.Join(second(s.Reap(ctx, queue.ReapOptions{})), second(filestore.Of(s).Collect(ctx, filestore.CollectOptions{})))
			if !errors.Is(err, queue.ErrFull) || refused > 5 {
				t.Errorf("results of %d bytes: stuck with %d left: %v; reap and collect: %v", size, n, err, cleanup)
				break
			}
		}
	}
}
