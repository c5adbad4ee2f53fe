//go:build unix && !holdfast_lite

package sqlitedriver

import (
	"path/filepath"
	"testing"

	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/queue"
)

func TestHealthDelaysSuspend(t *testing.T) {
	s, err := storeurl.Create(t.Context(), "sqlite:"+filepath.Join(t.TempDir(), "q.db"), &storeurl.Options{SQLiteDriver: Name})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	delays := 0
	beforeWrite = func() { delays++ }
	defer func() { beforeWrite = func() {} }()
	if _, err := s.Status(t.Context(), queue.StatusOptions{}); err != nil || delays != 0 {
		t.Fatalf("Status: got %d delays, %v, want none", delays, err)
	}
	if _, err := s.Health(t.Context(), queue.HealthOptions{}); err != nil || delays != 1 {
		t.Errorf("Health: got %d delays, %v, want 1", delays, err)
	}
}
