//go:build unix

package browsertest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

var ctx = context.Background()

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// enqueue adds n messages, with IDs that count from PREFIX-00000.
func enqueue(s queue.Store, name, prefix string, n int, delay time.Duration) {
	messages := make([]queue.Message, n)
	for i := range messages {
		messages[i] = queue.Message{
			ID: fmt.Sprintf("%s-%05d", prefix, i), Key: fmt.Sprintf("%s:user:%d", prefix[:1], i), Delay: delay,
			Payload: fmt.Appendf(nil, `{"user":%d,"locale":"en-GB","channels":["email","push"],"urgent":false}`, i),
			Headers: map[string]string{"tenant": "acme"},
		}
	}
	for batch := range slices.Chunk(messages, 1000) {
		must(s.EnqueueBatch(ctx, name, batch))
	}
}

func claim(s queue.Store, name string, n int) []queue.Delivery {
	return must(s.Claim(ctx, name, queue.ClaimOptions{Max: n, Lease: 8 * time.Hour, Label: "worker-1", WithoutHolder: true})).Deliveries
}

// fail fails the next n ready messages. A # in reason becomes a serial number.
func fail(s queue.Store, name string, n int, reason string) {
	for n > 0 {
		var changes []queue.Change
		for _, d := range claim(s, name, min(n, 250)) {
			o := queue.FailOptions{Error: strings.ReplaceAll(reason, "#", fmt.Sprint(10000+n))}
			changes = append(changes, queue.FailChange{Receipt: d.Receipt, Options: o})
			n--
		}
		must(s.Update(ctx, changes...))
	}
}

const stackTrace = "panic: assignment to entry in nil map\n\ngoroutine 41 [running]:\nmain.render(...)\n\t/app/render.go:88 +0x1d4"

// seedIncident adds 5*scale failed messages in four groups and 95*scale ready
// ones, and spreads a few others over about scale/2 queues.
func seedIncident(s queue.Store, scale int) {
	enqueue(s, "emails", "email", 60*scale, 0)
	enqueue(s, "webhooks", "hook", 30*scale, 0)
	enqueue(s, "thumbnails", "uploads-eu-west-customer-photos-original-size-image", 10*scale, 0)
	fail(s, "emails", 3*scale, "smtp: 451 rate limit exceeded for user #")
	fail(s, "webhooks", scale, "POST https://hooks.example.com/orders/#: context deadline exceeded")
	fail(s, "emails", scale/2, stackTrace)
	fail(s, "thumbnails", scale/2, "decode image #: unexpected EOF")
	for i := range scale / 2 {
		enqueue(s, fmt.Sprintf("tenant-%03d", i), "sync", 1, 0)
	}

	// The only processing message is behind 250 scheduled ones.
	enqueue(s, "reminders", "later", 250, 24*time.Hour)
	enqueue(s, "reminders", "running", 1, 0)
	receipt := claim(s, "reminders", 1)[0].Receipt
	must(s.Update(ctx, queue.ExtendChange{Receipt: receipt, Lease: 8 * time.Hour, Progress: []byte(`{"sent":40,"of":90}`)}))

	check(s.Configure(ctx, "emails", queue.ConfigureOptions{Concurrency: new(200), Retention: new(time.Hour)}))
	seedReports(s)
}

// seedReports adds a schedule and a flow with one completed message, "orders".
func seedReports(s queue.Store) {
	node := func(id string, children ...queue.Flow) queue.Flow {
		m := queue.Message{ID: id, Payload: []byte(`{"month":11}`), Retention: 24 * time.Hour}
		return queue.Flow{Queue: "reports", Message: m, Children: children}
	}
	must(s.Update(ctx, node("monthly", node("sales", node("orders"), node("refunds")), node("costs", node("payroll")))))
	d := must(s.Load(ctx, "reports", "orders", queue.LoadOptions{}))
	must(s.Update(ctx, queue.AckChange{Receipt: d.Receipt, Result: []byte(`{"total":9007199254740993}`)}))
	must(s.SetPeriodic(ctx, queue.Periodic{Queue: "reports", Name: "daily-digest", Every: 24 * time.Hour, Message: node("").Message}))
}
