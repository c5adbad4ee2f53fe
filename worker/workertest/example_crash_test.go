package workertest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
	"example.com/holdfast/worker/workertest"
)

// A mailbox is a folder of files, and a server that receives them.
type mailbox struct {
	inbox    []string
	received []string
	keys     map[string]bool
}

func (m *mailbox) list() []string { return slices.Clone(m.inbox) }

func (m *mailbox) move(file string) {
	m.inbox = slices.DeleteFunc(m.inbox, func(other string) bool { return other == file })
}

// send ignores a request whose idempotency key it has seen.
func (m *mailbox) send(file, key string) {
	if key == "" || !m.keys[key] {
		m.received = append(m.received, file)
	}
	m.keys[key] = true
}

// sendByPosition is wrong: after an interruption, another file is first.
func (m *mailbox) sendByPosition(ctx context.Context, _ *worker.Job[string]) error {
	for i, file := range m.list() {
		_, err := worker.Step(ctx, fmt.Sprint("file ", i), func(context.Context) (struct{}, error) {
			m.send(file, "")
			m.move(file)
			return struct{}{}, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// sendByName names each step after its file. It needs an idempotency key, because
// a step that was interrupted runs again.
func (m *mailbox) sendByName(ctx context.Context, job *worker.Job[string]) error {
	for _, file := range m.list() {
		_, err := worker.Step(ctx, "send "+file, func(context.Context) (struct{}, error) {
			m.send(file, job.ID+"/"+file)
			return struct{}{}, nil
		})
		if err != nil {
			return err
		}
		m.move(file)
	}
	return nil
}

func ExampleCrash() {
	test := func(handler func(*mailbox) worker.Handler[string]) error {
		return workertest.Crash(context.Background(), func(queue.Store, func() time.Time) workertest.World[string] {
			files := []string{"a", "b", "c"}
			m := &mailbox{inbox: slices.Clone(files), keys: map[string]bool{}}
			return workertest.World[string]{
				Value: "inbox",
				Start: func() worker.Handler[string] { return handler(m) },
				Check: func(queue.Outcome) error {
					if !slices.Equal(m.received, files) {
						return fmt.Errorf("the server received %v", m.received)
					}
					return nil
				},
			}
		})
	}
	fmt.Println(test(func(m *mailbox) worker.Handler[string] { return m.sendByPosition }))
	fmt.Println(test(func(m *mailbox) worker.Handler[string] { return m.sendByName }))
	// Output:
	// with a crash after step "file 0" was saved (point 2 of 8): the check failed: the server received [a c]
	//   attempt 1: saved step "file 0"; crashed
	//   attempt 2: saved step "file 1"; saved the ack
	// <nil>
}

var errDeclined = errors.New("declined")

// A bank declines the first card payment, and accepts every other payment.
type bank struct {
	declined bool
	charges  []string
	answers  map[string]error
}

// charge repeats its answer to a request whose idempotency key it has seen.
func (b *bank) charge(method, key string) error {
	if answer, seen := b.answers[key]; seen && key != "" {
		return answer
	}
	if method == "card" && !b.declined {
		b.declined = true
		b.answers[key] = errDeclined
		return errDeclined
	}
	b.charges = append(b.charges, method)
	b.answers[key] = nil
	return nil
}

// payCatching is wrong: the failed step is not saved, and runs again after the sleep.
func (b *bank) payCatching(ctx context.Context, _ *worker.Job[int]) error {
	_, err := worker.Step(ctx, "card", func(context.Context) (bool, error) { return true, b.charge("card", "") })
	if errors.Is(err, errDeclined) {
		_, err = worker.Step(ctx, "wallet", func(context.Context) (bool, error) { return true, b.charge("wallet", "") })
	}
	if err != nil {
		return err
	}
	return worker.Sleep(ctx, "month", 30*24*time.Hour)
}

// payByValue saves a refusal as the result of its step.
func (b *bank) payByValue(ctx context.Context, job *worker.Job[int]) error {
	for _, method := range []string{"card", "wallet"} {
		paid, err := worker.Step(ctx, method, func(context.Context) (bool, error) {
			err := b.charge(method, job.ID+"/"+method)
			if errors.Is(err, errDeclined) {
				return false, nil
			}
			return true, err
		})
		if err != nil {
			return err
		}
		if paid {
			return worker.Sleep(ctx, "month", 30*24*time.Hour)
		}
	}
	return worker.Fail(errDeclined)
}

func ExampleCrash_sleep() {
	test := func(handler func(*bank) worker.Handler[int]) error {
		return workertest.Crash(context.Background(), func(queue.Store, func() time.Time) workertest.World[int] {
			b := &bank{answers: map[string]error{}}
			return workertest.World[int]{
				Value: 500,
				Start: func() worker.Handler[int] { return handler(b) },
				Check: func(queue.Outcome) error {
					if len(b.charges) != 1 {
						return fmt.Errorf("charged %v", b.charges)
					}
					return nil
				},
			}
		})
	}
	fmt.Println(test(func(b *bank) worker.Handler[int] { return b.payCatching }))
	fmt.Println(test(func(b *bank) worker.Handler[int] { return b.payByValue }))
	// Output:
	// without a crash: the check failed: charged [wallet card]
	//   attempt 1: step "card" did not finish; saved step "wallet"; saved sleep "month"; warning: step "card" failed and never succeeded, so it runs again after this wait; if it must not, let the step succeed with the failure as its result
	//   attempt 2: saved step "card"; saved the ack
	// <nil>
}
