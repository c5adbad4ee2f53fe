//go:build unix

package holdfast

// minus is what was counted since before.
//PORT func (s Stats) minus(before Stats) Stats {
//PORT 	return Stats{
//PORT 		Calls: s.Calls - before.Calls, Rounds: s.Rounds - before.Rounds, LargestRound: s.LargestRound,
//PORT 		Commits: s.Commits - before.Commits, Retries: s.Retries - before.Retries, Uncertain: s.Uncertain - before.Uncertain,
//PORT 		LockWaits: s.LockWaits - before.LockWaits, Parses: s.Parses - before.Parses, Syncs: s.Syncs - before.Syncs,
//PORT 		BytesWritten: s.BytesWritten - before.BytesWritten, ObjectsMade: s.ObjectsMade - before.ObjectsMade,
//PORT 		RunsSealed: s.RunsSealed - before.RunsSealed, RunsRead: s.RunsRead - before.RunsRead, LastRevision: s.LastRevision,
//PORT 	}
//PORT }

// What each call adds, counted; the syncs are those that the filesystem was asked for.
//PORT func TestStats(t *testing.T) {
//PORT 	s, w := counted(t)
//PORT 	ctx := t.Context()
//PORT 	var d queue.Delivery
//PORT 	revision := s.Stats().LastRevision
//PORT 	for _, step := range []struct {
//PORT 		name     string
//PORT 		do       func() error
//PORT 		commits  uint64
//PORT 		made     uint64
//PORT 		payloads uint64 // the least that was written besides the state
//PORT 	}{
//PORT 		{"enqueue", func() error { _, err := s.Enqueue(ctx, "mail", small("a")); return err }, 1, 1, 10},
//PORT 		{"a batch of one object", func() error { _, err := s.EnqueueBatch(ctx, "mail", smalls(20)); return err }, 1, 1, 20 * 13},
//PORT 		{"status", func() error { _, err := s.Status(ctx, queue.StatusOptions{}); return err }, 0, 0, 0},
//PORT 		{"claim", func() error {
//PORT 			c, err := s.Claim(ctx, "mail", queue.ClaimOptions{WithoutHolder: true})
//PORT 			d = c.Deliveries[0]
//PORT 			return err
//PORT 		}, 1, 0, 0},
//PORT 		{"a claim that finds nothing", func() error { _, err := s.Claim(ctx, "empty", queue.ClaimOptions{WithoutHolder: true}); return err }, 0, 0, 0},
//PORT 		{"ack", func() error { return s.Ack(ctx, d.Receipt) }, 1, 0, 0},
//PORT 		{"a refused ack", func() error {
//PORT 			if err := s.Ack(ctx, d.Receipt); err == nil {
//PORT 				return fmt.Errorf("it was taken twice")
//PORT 			}
//PORT 			return nil
//PORT 		}, 0, 0, 0},
//PORT 	} {
//PORT 		t.Run(step.name, func(t *testing.T) {
//PORT 			before := s.Stats()
//PORT 			w.Arm(crashtest.Plan{})
//PORT 			if err := step.do(); err != nil {
//PORT 				t.Fatal(err)
//PORT 			}
//PORT 			got := s.Stats().minus(before)
//PORT 			revision += step.commits
//PORT 			if (got.Syncs > 0) != (step.commits > 0) {
//PORT 				t.Errorf("%d syncs for %d commits", got.Syncs, step.commits)
//PORT 			}
//PORT 			want := Stats{
//PORT 				Calls: 1, Rounds: 1, LargestRound: 1, Commits: step.commits, Syncs: uint64(w.Syncs()), ObjectsMade: step.made,
//PORT 				LastRevision: got.LastRevision, BytesWritten: got.BytesWritten,
//PORT 			}
//PORT 			if got != want {
//PORT 				t.Errorf("got  %+v\nwant %+v", got, want)
//PORT 			}
//PORT 			if least := step.payloads + 100*step.commits; got.BytesWritten < least || got.BytesWritten > 10*least+8192*step.commits {
//PORT 				t.Errorf("%d bytes written, want some more than %d", got.BytesWritten, least)
//PORT 			}
//PORT 			if step.commits == 0 && got.BytesWritten != 0 {
//PORT 				t.Errorf("%d bytes written by what changes nothing", got.BytesWritten)
//PORT 			}
//PORT 		})
//PORT 	}
//PORT 	st, err := s.Status(ctx, queue.StatusOptions{})
//PORT 	if err != nil || s.Stats().LastRevision != st.Revision {
//PORT 		t.Errorf("last revision %d, the store's is %d, %v", s.Stats().LastRevision, st.Revision, err)
//PORT 	}
//PORT }

//PORT func TestStatsOfRuns(t *testing.T) {
//PORT 	s, dir := newTestStore(t, &Options{index: index.TinyConfig})
//PORT 	mustEnqueue(t, s, "mail", smalls(20)...)
//PORT 	if got := s.Stats(); got.RunsSealed == 0 || got.RunsRead != 0 {
//PORT 		t.Errorf("%d runs sealed, %d read; want some and none", got.RunsSealed, got.RunsRead)
//PORT 	}
//PORT 	other, err := Open(t.Context(), dir, &Options{index: index.TinyConfig})
//PORT 	if err != nil {
//PORT 		t.Fatal(err)
//PORT 	}
//PORT 	defer other.Close()
//PORT 	mustClaim(t, other, "mail", queue.ClaimOptions{Max: 20, WithoutHolder: true})
//PORT 	if got, sealed := other.Stats(), s.Stats().RunsSealed; got.RunsRead != sealed || got.RunsSealed != 0 {
//PORT 		t.Errorf("another handle read %d runs and sealed %d; want %d and none", got.RunsRead, got.RunsSealed, sealed)
//PORT 	}
//PORT }

// Calls that wait together are one round; the first of them found the lock taken.
//PORT func TestStatsOfAGroup(t *testing.T) {
//PORT 	t.Parallel()
//PORT 	w, first := newWaiter(t, t.Context())
//PORT 	before := w.Stats() // its first call waits
//PORT 	const callers = 20
//PORT 	var wg sync.WaitGroup
//PORT 	for i := range callers {
//PORT 		wg.Go(func() {
//PORT 			if _, err := w.Enqueue(t.Context(), "mail", small(fmt.Sprint(i))); err != nil {
//PORT 				t.Error(err)
//PORT 			}
//PORT 		})
//PORT 	}
//PORT 	until(func() bool { return w.queued() == callers+1 })
//PORT 	w.lock.unlock(t)
//PORT 	wg.Wait()
//PORT 	if err := <-first; err != nil {
//PORT 		t.Fatal(err)
//PORT 	}
//PORT 	got := w.Stats().minus(before)
//PORT 	if got.Calls != callers+1 || got.Rounds != 1 || got.LargestRound != callers+1 || got.Commits != 1 {
//PORT 		t.Errorf("%d calls in %d rounds of at most %d, %d commits", got.Calls, got.Rounds, got.LargestRound, got.Commits)
//PORT 	}
//PORT 	if waits := w.Stats().LockWaits; waits != 1 {
//PORT 		t.Errorf("%d waits for the lock, want 1", waits)
//PORT 	}
//PORT }

// A commit of another handle costs one parse. One that fails before its commit point counts
// nothing, one whose last sync fails is uncertain, and then recovered by the next call.
//PORT func TestStatsOfTrouble(t *testing.T) {
//PORT 	s, w := counted(t)
//PORT 	mustEnqueue(t, s, "mail", small("a"))
//PORT 	other, err := Open(t.Context(), s.Dir(), nil)
//PORT 	if err != nil {
//PORT 		t.Fatal(err)
//PORT 	}
//PORT 	defer other.Close()
//PORT 	mustEnqueue(t, other, "mail", small("b"))
//PORT 	for _, c := range []struct {
//PORT 		name  string
//PORT 		match func(fsguard.Op, string) bool
//PORT 		want  Stats
//PORT 	}{
//PORT 		{"before the commit point", isCommitPoint, Stats{Calls: 2, Rounds: 2, Commits: 1, Parses: 1}},
//PORT 		{"behind it", lastSync(), Stats{Calls: 2, Rounds: 2, Commits: 2, Uncertain: 1, Parses: 1}},
//PORT 	} {
//PORT 		t.Run(c.name, func(t *testing.T) {
//PORT 			before := s.Stats()
//PORT 			w.Arm(crashtest.FailMatching(c.match, syscall.EIO, 1))
//PORT 			if _, err := s.Enqueue(t.Context(), "mail", queue.Message{Payload: []byte("1")}); !errors.Is(err, syscall.EIO) {
//PORT 				t.Fatalf("got %v, want EIO", err)
//PORT 			}
//PORT 			w.Arm(crashtest.Plan{})
//PORT 			mustEnqueue(t, s, "mail", queue.Message{Payload: []byte("2")})
//PORT 			got := s.Stats().minus(before)
//PORT 			got = Stats{Calls: got.Calls, Rounds: got.Rounds, Commits: got.Commits, Uncertain: got.Uncertain, Parses: got.Parses}
//PORT 			if got != c.want {
//PORT 				t.Errorf("got  %+v\nwant %+v", got, c.want)
//PORT 			}
//PORT 		})
//PORT 	}
//PORT }

// What is full costs a retry: the enqueue is refused, and the settlement beside it goes on.
//PORT func TestStatsOfRetries(t *testing.T) {
//PORT 	s, w := counted(t)
//PORT 	mustEnqueue(t, s, "mail", small("a"))
//PORT 	before := s.Stats()
//PORT 	w.Arm(crashtest.FailMatching(func(op fsguard.Op, path string) bool { return op == fsguard.OpMkdir }, syscall.ENOSPC, 1))
//PORT 	if _, err := s.Enqueue(t.Context(), "mail", small("b")); !errors.Is(err, queue.ErrFull) {
//PORT 		t.Fatalf("got %v, want ErrFull", err)
//PORT 	}
//PORT 	if got := s.Stats().minus(before); got.Retries != 1 || got.Commits != 0 {
//PORT 		t.Errorf("%d retries and %d commits, want 1 and 0", got.Retries, got.Commits)
//PORT 	}
//PORT }
