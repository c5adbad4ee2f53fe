package core

import (
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// Status, Reap and Load use different code to decide whether a lease has ended.
func TestLeaseEnd(t *testing.T) {
	const minute, forever = time.Minute, queue.NoDeadline
	for name, c := range map[string]struct {
		lease, wall, boot time.Duration // the lease, and how far each clock moves
		from, to, holder  string        // boot IDs at the claim and afterwards
		want              queue.ReapCause
	}{
		"just before the deadline":   {minute, 0, minute - 1, "a", "a", "live", ""},
		"wall clock set forward":     {minute, time.Hour, 0, "a", "a", "live", ""},
		"wall clock set back":        {minute, -time.Hour, minute, "a", "a", "live", queue.ReapedByDeadline},
		"reboot":                     {minute, 0, 0, "a", "b", "", queue.ReapedByDeadline},
		"reboot, only a holder":      {forever, 0, 0, "a", "b", "live", queue.ReapedByWorkerDeath},
		"reboot, unlimited lease":    {forever, 0, 0, "a", "b", "", ""},
		"boot clock lost":            {minute, minute - 1, time.Hour, "a", "", "live", ""},
		"boot clock lost, expired":   {minute, minute, 0, "a", "", "live", queue.ReapedByDeadline},
		"boot clock gained":          {minute, minute - 1, time.Hour, "", "a", "live", ""},
		"boot clock gained, expired": {minute, minute, 0, "", "a", "live", queue.ReapedByDeadline},
		"dead holder":                {minute, 0, 0, "a", "a", "dead", queue.ReapedByWorkerDeath},
		"dead holder, no deadline":   {forever, 0, 0, "a", "a", "dead", queue.ReapedByWorkerDeath},
		"live holder, no deadline":   {forever, time.Hour, time.Hour, "a", "a", "live", ""},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.holder, f.tx.Now.BootID = c.holder, c.from
			f.tx.Dead = func(holder string) (bool, error) { return holder != "live", nil }
			f.put("a", "", 0)
			f.put("b", "", 0)
			must(f.Claim(ctx, "q", queue.ClaimOptions{Max: 2, Lease: c.lease, WithoutHolder: c.holder == ""}))
			f.holder, f.tx.Now = "live", Instant{f.tx.Now.Wall.Add(c.wall), c.to, f.tx.Now.Boot + c.boot}

			f.equal(f.status().Overdue == 2, c.want != "" && c.holder != "dead")
			_, err := f.Load(ctx, "q", "b", queue.LoadOptions{})
			f.equal(err == nil, c.want != "" || c.holder == "")
			var got queue.ReapCause
			for _, r := range must(f.Reap(ctx, queue.ReapOptions{})) {
				got += r.Cause
			}
			f.equal(got, c.want)
		})
	}
}

func TestExtendAfterRebootAndDeath(t *testing.T) {
	f := newFixture(t)
	f.put("a", "", 0)
	r := f.load("a")
	reap := func() int { return len(must(f.Reap(ctx, queue.ReapOptions{}))) }
	f.tx.Dead = func(string) (bool, error) { return true, nil }
	f.equal(reap(), 1)
	f.tx.Now.BootID, f.tx.Now.Boot = "boot2", 0
	must(f.Extend(ctx, r, time.Minute))
	f.equal(reap(), 0)
	f.tx.Now.Boot = time.Minute
	f.equal(reap(), 1)
}

func TestUncheckableHolderKeepsItsLease(t *testing.T) {
	f := newFixture(t)
	for _, f.holder = range []string{"broken", "dead"} {
		f.put(f.holder, "", 0)
		f.load(f.holder)
	}
	f.tx.Dead = func(holder string) (bool, error) {
		if holder == "broken" {
			return false, errInjected
		}
		return true, nil
	}
	f.equal(must(f.Reap(ctx, queue.ReapOptions{}))[0].ID, "dead")
	f.is(errOf(f.Reap(ctx, queue.ReapOptions{})), errInjected)
	f.is(errOf(f.Load(ctx, "q", "broken", queue.LoadOptions{})), errInjected)
	f.advance(time.Minute)
	f.equal(must(f.Reap(ctx, queue.ReapOptions{}))[0].ID, "broken")
}

func TestLateReapEndsOnlyTheLeasesOfDeadHolders(t *testing.T) {
	f := newFixture(t)
	for _, holder := range []string{"alive", "dead"} {
		f.holder = holder
		f.put(holder, "", 0)
		f.load(holder)
	}
	f.tx.Dead = func(holder string) (bool, error) { return holder == "dead", nil }
	f.advance(time.Hour)
	returned := must(f.Reap(ctx, queue.ReapOptions{StartBy: time.Now().Add(-time.Second)}))
	f.equal(len(returned), 1)
	f.equal(returned[0].ID, "dead")
	f.equal(len(must(f.Reap(ctx, queue.ReapOptions{StartBy: time.Now().Add(time.Hour)}))), 1)
}
