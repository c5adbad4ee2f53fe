//go:build unix

package load

import (
	"context"
	"strings"
	"testing"

	"example.com/holdfast/bench/peer"
)

// A forgetful queue removes a feature from each message that it works.
type forgetful struct {
	peer.Queue
	peer.Worker
	forget func(*peer.Message)
}

func (q forgetful) Work(ctx context.Context, t peer.Trial) ([][]byte, error) {
	for i := range t.Messages {
		q.forget(&t.Messages[i])
	}
	return q.Worker.Work(ctx, t)
}

func TestCheckDetectsMissingFeatures(t *testing.T) {
	for name, c := range map[string]struct {
		features Features
		forget   func(*peer.Message)
		want     string // part of the error; empty: none
	}{
		"nothing":           {Service, func(*peer.Message) {}, ""},
		"retention":         {Retention, func(m *peer.Message) { m.Retention = 0 }, "are retained"},
		"service retention": {Service, func(m *peer.Message) { m.Retention = 0 }, "are retained"},
		"kind":              {Service, func(m *peer.Message) { m.Kind = "" }, "has the kind"},
		"unique key":        {Service, func(m *peer.Message) { m.Unique = "" }, "is not held"},
		"groups":            {Service, func(m *peer.Message) { m.Group = "tenant-0" }, "by group"},
	} {
		t.Run(name, func(t *testing.T) {
			p := peer.Holdfast()
			p.Open = func(ctx context.Context, dir string) (peer.Queue, error) {
				q, err := peer.Holdfast().Open(ctx, dir)
				if err != nil {
					return nil, err
				}
				return forgetful{q, q.(peer.Worker), c.forget}, nil
			}
			_, err := runFixture(t, Workload{EndToEnd: true, Features: c.features}, p)
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}
