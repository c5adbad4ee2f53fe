package conformance

import (
	"fmt"
	"strings"
	"time"

	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

const maxWait = rules.DefaultMaxWait

// whileBusy lets time pass while another group of the queue has traffic.
func (s *fixture) whileBusy(d time.Duration) {
	s.Helper()
	s.Advance(d)
	s.put(mail, "busy", group("busy"))
	s.ack(s.hold("busy"))
}

// wantStuck requires one warning, whose detail or remedy has each of the texts.
func (s *fixture) wantStuck(code queue.FindingCode, texts ...string) queue.Finding {
	s.Helper()
	f := s.wantFindings(fmt.Sprint("warning ", code, " mail")).Findings[0]
	for _, text := range texts {
		if !strings.Contains(f.Detail+"\n"+f.Remedy, text) {
			s.Fatalf("%+v does not mention %q", f, text)
		}
	}
	return f
}

// hold claims a message with a lease that does not end.
func (s *fixture) hold(id string) queue.Receipt {
	s.Helper()
	d, err := s.Store.Load(s.ctx, mail, id, queue.LoadOptions{Lease: 10 * year})
	s.must(err)
	return d.Receipt
}

// report renews a lease of hold, with a progress unless that is empty.
func (s *fixture) report(r queue.Receipt, progress string) {
	s.Helper()
	c := queue.ExtendChange{Receipt: r, Lease: 10 * year}
	if progress != "" {
		c.Progress = []byte(progress)
	}
	s.must(errOf(s.Store.Update(s.ctx, c)))
}

func healthPausedGroup(s *fixture) {
	s.pauseGroup("Bob's shop", 0)
	s.put(mail, "later", group("Bob's shop"), s.after(year))
	s.whileBusy(time.Hour)
	s.wantFindings("") // it holds no ready message
	began := s.Now()
	s.put(mail, "a", group("Bob's shop"))
	s.put(mail, "b", group("Bob's shop"))
	s.whileBusy(maxWait - time.Millisecond)
	s.wantFindings("")
	s.ack(s.hold("b"))
	s.put(mail, "urgent", group("Bob's shop"), priority(1))
	s.pauseGroup("Bob's shop", 0) // none of these starts the wait again
	s.whileBusy(time.Millisecond)
	s.sameTime("since", s.wantStuck(queue.FindingPaused, `holdfast resume mail --group 'Bob'\''s shop'`).Since, began)
	s.resumeGroup("Bob's shop")
	s.wantFindings("")

	s.pauseGroup("Bob's shop", 0) // its message is old, but the pause is not
	s.wantFindings("")
	s.whileBusy(maxWait)
	s.wantStuck(queue.FindingPaused)

	s.ack(s.hold("a"))
	s.ack(s.hold("urgent"))
	due := s.Now().Add(time.Hour)
	s.put(mail, "c", group("Bob's shop"), at(due))
	s.Advance(time.Hour + maxWait) // no commit records that it has come due
	s.sameTime("since", s.wantStuck(queue.FindingPaused).Since, due)
}

func healthLatePause(s *fixture) {
	s.putGrouped("d1 y1")
	s.pauseGroup("d", 24*time.Hour)
	s.pauseGroup("y", year)
	s.Advance(time.Second)
	s.pauseGroup("d", 24*time.Hour) // by a handler that ran at the same time
	s.wantFindings("")
	s.whileBusy(maxWait)
	s.wantStuck(queue.FindingLongPause, "holdfast resume mail --group y")
	s.resumeGroup("y")
	s.wantFindings("")

	s.must(s.Store.Pause(s.ctx, mail, queue.PauseOptions{For: year}))
	s.Advance(maxWait)
	s.wantStuck(queue.FindingLongPause, "the queue")
	s.resume(mail)
	s.wantFindings("")
}

func healthRenewedPause(s *fixture) {
	for _, name := range []string{"a", ""} {
		s.put(mail, "first", group(name), key("k"))
		s.put(mail, "second", group(name), key("k"))
		s.put(mail, "third", group(name))
		attempt := func(id string) {
			pause := queue.PauseChange{Queue: mail, Options: queue.PauseOptions{Group: name, For: minute}}
			s.must(errOf(s.Store.Update(s.ctx, queue.ReleaseChange{Receipt: s.hold(id)}, pause)))
		}
		began := s.Now()
		for range maxWait / minute {
			attempt("first")
			s.wantFindings("")
			s.Advance(minute)
		}
		r := s.hold("first")
		s.wantStuck(queue.FindingLongPause) // also between two pauses
		s.release(r, 0)
		attempt("first")
		s.sameTime("since", s.wantStuck(queue.FindingLongPause, "holdfast cancel mail first").Since, began)

		s.Advance(minute)
		s.ack(s.hold("first"))
		attempt("second")
		s.wantFindings("") // the first pause after an ack
		s.Advance(minute)
		s.ack(s.hold("second"))
		s.ack(s.hold("third"))
	}
}

func healthCancelRenewer(s *fixture) {
	for _, name := range []string{"a", ""} {
		s.put(mail, "first", group(name))
		s.put(mail, "second", group(name))
		pause := queue.PauseChange{Queue: mail, Options: queue.PauseOptions{Group: name, For: maxWait}}
		for range 2 {
			s.Advance(maxWait)
			s.must(errOf(s.Store.Update(s.ctx, queue.ReleaseChange{Receipt: s.hold("first")}, pause)))
		}
		s.wantStuck(queue.FindingLongPause, "holdfast cancel mail first", "holdfast resume mail")
		s.cancel(queue.Ref{Queue: mail, ID: "first"}, false)
		s.must(s.Store.Resume(s.ctx, mail, queue.ResumeOptions{Group: name}))
		s.wantFindings("")
		s.ack(s.take(mail, "second").Receipt)
	}
}

func healthHungKey(s *fixture) {
	s.put(mail, "head", key("chat 1"))
	s.put(mail, "alone", key("chat 2"))
	s.put(mail, "sleeps", key("chat 3"))
	s.put(mail, "after-sleep", key("chat 3"))
	s.put(mail, "future", key("chat 2"), s.after(year))
	r, alone := s.hold("head"), s.hold("alone")
	s.release(s.hold("sleeps"), year)
	s.whileBusy(time.Hour)
	s.wantFindings("")

	s.put(mail, "a", key("chat 1"))
	s.put(mail, "b", key("chat 1"))
	s.wantStuck(queue.FindingNoProgress, `2 messages with key "chat 1"`, "holdfast show mail head")
	for _, advance := range []func(){
		func() { s.report(r, "1") },
		func() { s.must(s.Store.SaveCheckpoint(s.ctx, r, []byte("1"))) },
	} {
		advance()
		advanced := s.Now()
		s.whileBusy(maxWait - time.Millisecond)
		s.report(r, "")
		s.wantFindings("")
		s.whileBusy(time.Millisecond)
		advance() // the same value again is not new
		s.sameTime("since", s.wantStuck(queue.FindingNoProgress).Since, advanced)
	}
	s.fail(r, "it hangs")
	s.ack(s.take(mail, "a").Receipt)
	s.wantFindings("")

	s.put(mail, "alone", ifExists(queue.Replace))
	s.wantStuck(queue.FindingNoProgress, "newer generation")
	s.ack(alone)
	s.wantFindings("")
}

func healthHungSlots(s *fixture) {
	s.configure(mail, queue.Settings{GroupConcurrency: 2})
	s.putGrouped("a1 a2 a3 a4 b1 b2")
	first := s.hold("a1")
	s.hold("b1")
	s.hold("b2")
	s.whileBusy(time.Hour)
	s.hold("a2")
	s.wantFindings("") // group a drains through its other slot, and nothing waits in b
	s.whileBusy(maxWait)
	s.wantStuck(queue.FindingNoProgress, "a1", "a2", `group "a"`)
	s.report(first, "1")
	s.wantFindings("")
	s.Advance(maxWait - time.Millisecond)
	s.report(first, "2")
	s.Advance(maxWait - time.Millisecond)
	s.wantFindings("") // also if the queue has seen no claim
}

func healthHangAmongMany(s *fixture) {
	const long = 210 // more than one read examines
	var batch []queue.Message
	for i := range long {
		batch = append(batch, message(fmt.Sprint("long", i)))
	}
	s.enqueueBatch(mail, append(batch, message("head", key("k")), message("behind", key("k")))...)
	s.claim(mail, queue.ClaimOptions{Max: long + 1, Lease: year})
	s.Advance(maxWait)
	s.wantStuck(queue.FindingNoProgress, "holdfast show mail head")
}

func healthDraining(s *fixture) {
	rate := queue.Rate{Count: 1, Per: time.Hour}
	for _, settings := range []queue.Settings{{Rate: rate}, {GroupRate: rate, GroupConcurrency: 1}} {
		s.configure(mail, settings)
		s.putGrouped("a1 a2 a3")
		for range 3 {
			s.ack(s.claim(mail, queue.ClaimOptions{})[0].Receipt)
			s.Advance(time.Hour - time.Millisecond)
			s.wantFindings("")
			s.Advance(time.Millisecond)
			s.wantFindings("")
		}
	}
}

func healthStuckWrongClock(s *fixture) {
	s.put(mail, "head", key("k"))
	s.put(mail, "behind", key("k"))
	s.putGrouped("p1")
	var r queue.Receipt
	s.whileAhead(year, func() {
		r = s.hold("head")
		s.pauseGroup("p", 0)
	})
	s.report(r, "")
	s.whileBusy(maxWait)
	s.wantFindings("warning no_progress mail, warning paused mail")
}
