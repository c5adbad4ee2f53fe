package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/internal/rules"
)

var errStep = errors.New("HTTP 503")

// within runs f as a step without a result.
func within(ctx context.Context, name string, f func(context.Context) error) error {
	_, err := Step(ctx, name, func(ctx context.Context) (int, error) { return 0, f(ctx) })
	return err
}

func succeeding(context.Context) error { return nil }
func failing(context.Context) error    { return errStep }

// elsewhere calls f in another goroutine and waits for it.
func elsewhere(f func() error) error {
	result := make(chan error)
	go func() { result <- f() }()
	return <-result
}

func TestFailedStepMayBeCalledAgainAfterANestedOne(t *testing.T) {
	type function = func(context.Context) error
	for name, nest := range map[string]func(handler, step context.Context, f function) error{
		"the step's context":    func(_, step context.Context, f function) error { return within(step, "inner", f) },
		"the handler's context": func(handler, _ context.Context, f function) error { return within(handler, "inner", f) },
		"another goroutine": func(_, step context.Context, f function) error {
			return elsewhere(func() error { return within(step, "inner", f) })
		},
		"two levels": func(_, step context.Context, f function) error {
			_ = within(step, "middle", func(ctx context.Context) error { return errors.Join(within(ctx, "inner", f), errStep) })
			return nil
		},
	} {
		runs := 0
		r := tryWith(nil, func(handler context.Context) (err error) {
			for _, result := range []error{errStep, errStep, nil} {
				err = within(handler, "outer", func(step context.Context) error {
					return errors.Join(result, nest(handler, step, func(context.Context) error {
						runs++
						return nil
					}))
				})
			}
			return err
		})
		want(t, name, fmt.Sprint(r.Action, stepNames(r.Checkpoint), runs), "ack[inner outer] 1")
	}
}

// Returning the saved result to any of these calls would skip work.
func TestFailedStepFreesNoOtherName(t *testing.T) {
	x := func(ctx context.Context) error { return within(ctx, "x", succeeding) }
	xThenFail := func(ctx context.Context) error { return errors.Join(x(ctx), errStep) }
	for name, h := range map[string]func(context.Context) error{
		"of another goroutine": func(ctx context.Context) error {
			beside := func(context.Context) error { return elsewhere(func() error { return xThenFail(ctx) }) }
			_ = within(ctx, "outer", beside)
			return within(ctx, "outer", beside)
		},
		"in another step": func(ctx context.Context) error {
			_ = within(ctx, "file a", xThenFail)
			return within(ctx, "file b", x)
		},
		"twice in the new try": func(ctx context.Context) error {
			_ = within(ctx, "outer", xThenFail)
			return within(ctx, "outer", func(ctx context.Context) error { return errors.Join(x(ctx), x(ctx)) })
		},
	} {
		r := tryWith(nil, h)
		want(t, name, fmt.Sprint(r.Action, " ", errors.Is(r.Err, errNameUsed)), "fail true")
	}
}

func TestNewTryWaitsForANestedStepThatIsStillRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := 0
		slow := func(ctx context.Context) error {
			runs++
			return sleep(ctx, time.Minute)
		}
		late := make(chan error, 1)
		r := tryWith(nil, func(ctx context.Context) error {
			_ = within(ctx, "outer", func(ctx context.Context) error {
				go func() {
					_ = within(ctx, "slow", slow)
					late <- within(ctx, "late", succeeding)
				}()
				synctest.Wait()
				return errStep
			})
			return within(ctx, "outer", func(ctx context.Context) error {
				err := within(ctx, "slow", slow)
				want(t, "a step of the failed try", <-late, errors.New(`step "late" was not started: a step around it has failed`))
				return errors.Join(err, within(ctx, "late", succeeding))
			})
		})
		want(t, "result", fmt.Sprint(r.Action, stepNames(r.Checkpoint), runs), "ack[slow late outer] 1")
	})
}

func TestAnyStepNameIsReplayed(t *testing.T) {
	long := strings.Repeat("n", 200)
	names := []string{"", "\xff", "\xfe", "a\n", "a?", long + "1", long + "2"}
	runs := 0
	h := func(ctx context.Context) error {
		for _, name := range names {
			_ = within(ctx, name, func(context.Context) error {
				runs++
				return nil
			})
		}
		return Sleep(ctx, long, time.Hour)
	}
	r := tryWith(tryWith(nil, h).Checkpoint, h)
	want(t, "result", fmt.Sprint(r.Action, " ", runs), fmt.Sprint("ack ", len(names)))
}

// The third file would fit but for one byte. It must not be sent without a record.
func TestLoopThatFillsTheCheckpoint(t *testing.T) {
	sent := 0
	send := func(filler, files int) Settlement {
		sent = 0
		return tryWith(nil, func(ctx context.Context) error {
			_, _ = Step(ctx, "earlier files", returning(strings.Repeat("x", filler)))
			for i := range files {
				_, _ = Step(ctx, fmt.Sprint("inbox/", i, ".jpg"), func(context.Context) (struct{}, error) {
					sent++
					return struct{}{}, nil
				})
			}
			return nil
		})
	}
	r := send(rules.MaxCheckpointBytes+1-len(send(0, 3).Checkpoint), 3000)
	want(t, "sent and saved", fmt.Sprint(sent, len(stepNames(r.Checkpoint))-1), "2 2")
	want(t, "remedy", r.Action == ActionFail && strings.Contains(r.Error, "enqueue a message for each item"), true)
}

func TestWarningAboutAFailedStep(t *testing.T) {
	nap := func(ctx context.Context) error { return Sleep(ctx, "nap", time.Hour) }
	snoozing := func(context.Context) error { return Snooze(time.Hour) }
	card := func(f func(context.Context) error) func(context.Context) error {
		return func(ctx context.Context) error { return within(ctx, "card", f) }
	}
	wallet := func(ctx context.Context) error { return within(ctx, "wallet", succeeding) }
	handled := func(ctx context.Context) error {
		return within(ctx, "pay", func(ctx context.Context) error {
			_ = card(failing)(ctx)
			return nil
		})
	}
	type calls = []func(context.Context) error
	for name, c := range map[string]struct {
		calls    calls
		warnings int
	}{
		"sleep":                     {calls{card(failing), nap}, 1},
		"snooze after another step": {calls{card(failing), wallet, snoozing}, 1},
		"snooze to try again":       {calls{wallet, card(failing), snoozing}, 0},
		"succeeded later":           {calls{card(failing), card(succeeding), nap}, 0},
		"inside a saved step":       {calls{handled, nap}, 0},
		"sleep inside the step":     {calls{card(nap)}, 0},
		"ack":                       {calls{card(failing), wallet}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(s *fixture) {
				s.enqueue("a")
				pass := func(next Handler[json.RawMessage]) Handler[json.RawMessage] { return next }
				w := s.start(Options{Middleware: []Middleware{pass}}, func(ctx context.Context, _ *Job[string]) (err error) {
					for _, call := range c.calls {
						err = call(ctx)
					}
					return err
				})
				s.pass(time.Second)
				w.wantStop()
				want(t, "warnings", len(s.seen(eventStepRepeats)), c.warnings)
			})
		})
	}
}
