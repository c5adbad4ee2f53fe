package redis

import (
	"context"

	"example.com/holdfast/internal/core"
	"example.com/holdfast/queue"
)

// Health implements queue.Store.
func (s *Store) Health(ctx context.Context, o queue.HealthOptions) (queue.Health, error) {
	report, err := core.Examine(ctx, s.r, s.Status, o)
	if err != nil {
		return queue.Health{}, err
	}
	return report.Health(), nil
}
