//go:build unix

package golden

import (
	"context"
	"testing"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/core"
	"example.com/holdfast/internal/enginetest/everyfield"
	"example.com/holdfast/queue"
)

// A fixture builds the content of every golden store. Only ever add to it, because
// keepWorking also runs on the stores of earlier releases.
type fixture struct {
	queue.Store
	t     *testing.T
	ctx   context.Context
	clock *testClock
}

var one = []byte("1")

func (f fixture) add(name string, m queue.Message) queue.Ref {
	if m.Payload == nil {
		m.Payload = one
	}
	return must(f.Enqueue(f.ctx, name, m)).Ref()
}

func (f fixture) load(name, id string) queue.Receipt {
	return must(f.Load(f.ctx, name, id, queue.LoadOptions{Lease: time.Hour, Label: "worker 1"})).Receipt
}

// start enqueues a message and claims it.
func (f fixture) start(name string, m queue.Message) queue.Receipt {
	return f.load(name, f.add(name, m).ID)
}

func (f fixture) fill() {
	f.importRareStates()
	f.fillStates()
	f.fillCounters()
	f.fillLimits()
	f.fillSchedules()
	f.fillFlows()
}

// importRareStates adds what only a crash, damage, a salvage or a waiting call
// leaves behind, by editing the records of another store.
func (f fixture) importRareStates() {
	from := f
	from.Store = memory.New(&memory.Options{Now: f.clock.wall})
	defer from.Close()
	from.add("clearing", queue.Message{ID: "cleared"})
	from.add("rare", queue.Message{ID: "awaited", Group: "g"})
	must(from.Fail(f.ctx, from.start("rare", queue.Message{ID: "doubtful", Kind: "k"}), queue.FailOptions{}))

	records := export(f.t, from.Store)
	for i, r := range records {
		value := core.EditMessages(core.Portable(r.Value), func(m *core.Message) {
			if m.Meta != nil {
				m.Meta = new(*m.Meta)
				m.Meta.Doubtful = m.State == queue.Failed
				m.Meta.Damaged = m.State == queue.Failed
				m.Meta.Awaited = m.State != queue.Failed
			}
		})
		if q, ok := value.(core.Queue); ok {
			if r.Key == core.QueueKey("clearing") {
				q.Removal = "pending"
			} else {
				q.Counters.Damaged = 1
				q.Groups.Review = "g"
			}
			value = q
		}
		records[i].Value = value
	}
	check(core.TransferOf(f.Store).Import(f.ctx, "", "", records))
}

// fillStates leaves a message in every state, with every option.
func (f fixture) fillStates() {
	ctx := f.ctx
	for name, m := range everyfield.Messages(f.t, f.clock.wall()) {
		f.add("fields/"+name, m)
	}
	must(f.EnqueueBatch(ctx, "payloads", []queue.Message{
		{ID: "number", Payload: []byte(`{"chat":9007199254740993,"big":1e400}`)},
		{ID: "text", Payload: []byte(`"😀 \ud83d\ude00 <é>"`)},
		{ID: "spaces", Payload: []byte(" {\n\t\"b\": 1.0, \"b\": -0\n} ")},
	}))

	running := f.start("mail", queue.Message{ID: "running", Key: "chat 1"})
	must(f.Update(ctx, queue.ExtendChange{Receipt: running, Lease: time.Hour, Progress: []byte(`{"done":1}`)}))
	check(f.Migrate(ctx, running, func([]byte) ([]byte, error) { return []byte(`"replaced"`), nil }))
	f.add("mail", queue.Message{ID: "running", Key: "chat 1", IfExists: queue.Replace, Payload: []byte(`"newer"`)})
	f.add("mail", queue.Message{ID: "behind", Key: "chat 1"})
	f.add("mail", queue.Message{ID: "head", Key: "chat 2"})
	f.add("mail", queue.Message{ID: "urgent", Priority: 1000, Unique: "live"})
	f.add("mail", queue.Message{ID: "later", Delay: 3 * time.Hour})
	must(f.Update(ctx, queue.CursorChange{Queue: "mail", Cursor: "42"}))

	resumes := f.start("attempts", queue.Message{ID: "resumes"})
	must(f.Update(ctx, queue.ReapChange{Receipt: resumes}))
	must(f.Retry(ctx, f.load("attempts", "resumes"), queue.RetryOptions{}))
	resumes = f.load("attempts", "resumes")
	check(f.SaveCheckpoint(ctx, resumes, []byte(`{"page":2}`)))
	check(f.Release(ctx, resumes, queue.ReleaseOptions{Snooze: true, Error: "offline"}))
	resumes = f.load("attempts", "resumes")
	f.clock.advance(time.Second)
	must(f.Retry(ctx, resumes, queue.RetryOptions{Error: "timeout", Delay: time.Minute}))
	must(f.Update(ctx, queue.ReapChange{Receipt: f.start("attempts", queue.Message{ID: "reaped"})}))
	check(f.Release(ctx, f.start("attempts", queue.Message{ID: "unhandled", Kind: "new"}), queue.ReleaseOptions{Unhandled: true}))
	must(f.Cancel(ctx, f.start("attempts", queue.Message{ID: "cancelling"}).Ref()))
	must(f.Load(ctx, "attempts", f.add("attempts", queue.Message{ID: "no-deadline"}).ID, queue.LoadOptions{Lease: queue.NoDeadline, WithoutHolder: true}))

	check(f.Release(ctx, f.start("sleeps", queue.Message{ID: "asleep"}), queue.ReleaseOptions{Sleep: true, Delay: time.Hour}))
	holder := f.start("forever", queue.Message{ID: "holder", Unique: "file", UniqueFor: queue.UniqueForever})
	must(f.Fail(ctx, holder, queue.FailOptions{Error: "rejected"}))

	bootID := f.clock.BootID
	f.clock.BootID = ""
	f.start("attempts", queue.Message{ID: "no-boot-clock"})
	f.clock.BootID = bootID

	check(f.Configure(ctx, "bounces", queue.ConfigureOptions{FailedNamespace: new("dead")}))
	bounced := f.start("bounces", queue.Message{ID: "bounced", Key: "k", Kind: "mail"})
	must(f.Update(ctx, queue.ReapChange{Receipt: bounced}))
	check(f.Release(ctx, f.load("bounces", "bounced"), queue.ReleaseOptions{}))
	bounced = f.load("bounces", "bounced")
	check(f.SaveCheckpoint(ctx, bounced, []byte(`"half"`)))
	must(f.Fail(ctx, bounced, queue.FailOptions{As: "elsewhere", Error: "550 ünknown\n\"quoted\" \x00"}))

	f.add("paused", queue.Message{ID: "a"})
	check(f.Pause(ctx, "paused", queue.PauseOptions{}))
	f.add("resting", queue.Message{ID: "a"})
	check(f.Pause(ctx, "resting", queue.PauseOptions{For: time.Hour}))
	f.add("damaged", queue.Message{ID: "skipped"}) // by the backup
	f.add("deleted", queue.Message{})
	must(f.DeleteQueue(ctx, "deleted"))
}

// fillCounters ends messages in every way.
func (f fixture) fillCounters() {
	ctx := f.ctx
	for _, id := range []string{"reprocessed", "purged"} {
		r := f.start("bin", queue.Message{ID: id})
		must(f.Fail(ctx, r, queue.FailOptions{}))
		if id == "purged" {
			check(f.Purge(ctx, r.Ref()))
		} else {
			check(f.Reprocess(ctx, r.Ref()))
		}
	}
	f.add("bin", queue.Message{ID: "superseded"})
	f.add("bin", queue.Message{ID: "superseded", IfExists: queue.Replace, Payload: []byte("2")})
	must(f.Clear(ctx, "bin", queue.ClearOptions{}))

	check(f.Configure(ctx, "kept", queue.ConfigureOptions{Retention: new(24 * time.Hour)}))
	must(f.Update(ctx, queue.AckChange{Receipt: f.start("kept", queue.Message{ID: "twice", Unique: "done", UniqueFor: 24 * time.Hour}), Result: []byte(`"first"`)}))
	must(f.Update(ctx, queue.AckChange{Receipt: f.start("kept", queue.Message{ID: "twice"}), Result: []byte(`"second"`)}))
	must(f.Cancel(ctx, f.add("kept", queue.Message{ID: "cancelled"})))
	f.add("kept", queue.Message{ID: "expired", TTL: time.Second})
	f.clock.advance(2 * time.Second)
	must(f.Claim(ctx, "kept", queue.ClaimOptions{}))
}

func (f fixture) fillLimits() {
	ctx := f.ctx
	check(f.Configure(ctx, "limited", queue.ConfigureOptions{
		MaxPending: new(100), Concurrency: new(5), Rate: &queue.Rate{Count: 9, Per: time.Hour}, GroupConcurrency: new(2), GroupRate: &queue.Rate{Count: 1, Per: time.Hour},
	}))
	f.add("limited", queue.Message{ID: "drained", Group: "drained"})
	check(f.Ack(ctx, must(f.Claim(ctx, "limited", queue.ClaimOptions{})).Deliveries[0].Receipt))
	f.add("limited", queue.Message{ID: "busy-1", Group: "busy"})
	f.add("limited", queue.Message{ID: "busy-2", Group: "busy"})
	f.add("limited", queue.Message{ID: "ungrouped"})
	must(f.Claim(ctx, "limited", queue.ClaimOptions{Max: 2, Lease: time.Hour}))
	f.add("limited", queue.Message{ID: "free", Group: "free", Priority: 7})
	f.add("limited", queue.Message{ID: "paused", Group: "paused"})
	check(f.Pause(ctx, "limited", queue.PauseOptions{Group: "paused"}))
	f.add("limited", queue.Message{ID: "resting", Group: "resting"})
	check(f.Pause(ctx, "limited", queue.PauseOptions{Group: "resting", For: 4 * time.Hour}))

	f.add("renewed", queue.Message{ID: "held", Group: "held"})
	for range 2 {
		f.clock.advance(time.Second)
		check(f.Pause(ctx, "renewed", queue.PauseOptions{For: time.Second}))
		check(f.Pause(ctx, "renewed", queue.PauseOptions{Group: "held", For: time.Second}))
	}
}

func (f fixture) fillSchedules() {
	m := queue.Message{ID: "report", Key: "k", Kind: "mail", Headers: map[string]string{"to": "a\nb"}, TTL: 48 * time.Hour, Payload: one}
	must(f.SetPeriodic(f.ctx, queue.Periodic{Queue: "nightly", Name: "report", Cron: "30 2 * * *", Zone: "Europe/Oslo", SkipMissed: true, Message: m}))
	must(f.SetPeriodic(f.ctx, queue.Periodic{Queue: "hourly", Name: "all", Every: time.Hour, KeepAll: true, Message: queue.Message{Payload: one}}))
	must(f.SetPeriodic(f.ctx, queue.Periodic{Queue: "often", Name: "poll", Every: time.Minute, Message: queue.Message{Payload: one}}))
	for range 2 { // the second tick is skipped
		f.clock.advance(time.Minute)
		must(f.FirePeriodic(f.ctx))
	}
}

func (f fixture) fillFlows() {
	ctx := f.ctx
	check(f.Configure(ctx, "children", queue.ConfigureOptions{FailedNamespace: new("dead")}))
	flow := func(parent queue.Message, children ...string) {
		parent.Payload = one
		flow := queue.Flow{Queue: "parents", Message: parent}
		for _, id := range children {
			flow.Children = append(flow.Children, queue.Flow{Queue: "children", Message: queue.Message{ID: id, Payload: one}, Optional: id == "optional"})
		}
		must(f.Update(ctx, flow))
	}
	flow(queue.Message{ID: "half"}, "finished", "optional")
	must(f.Update(ctx, queue.AckChange{Receipt: f.load("children", "finished"), Result: []byte(`"early"`)}))
	flow(queue.Message{ID: "failed", Unique: "flow", Delay: time.Minute}, "broken")
	must(f.Fail(ctx, f.load("children", "broken"), queue.FailOptions{Error: "bounced"}))
	flow(queue.Message{ID: "bereft"}, "stopped")
	must(f.Cancel(ctx, queue.Ref{Queue: "children", ID: "stopped"}))

	// This comes last, because Update leaves the children to the next sweep.
	flow(queue.Message{ID: "cancelled", Retention: 24 * time.Hour}, "orphan")
	must(f.Update(ctx, queue.CancelChange{Ref: queue.Ref{Queue: "parents", ID: "cancelled"}}))
}
