//go:build unix

package disk

import (
	"fmt"

	"example.com/holdfast/queue"
)

// OnDeadOwner is what a process does when it finds that the last owner of the
// transfer lock died inside a transition.
type OnDeadOwner string

// The values of OnDeadOwner.
const (
	Stop        OnDeadOwner = "stop"
	AutoRecover OnDeadOwner = "recover"
)

// Settings are kept in the store, so that every process agrees on them.
type Settings struct {
	OnDeadOwner OnDeadOwner `json:"on_dead_owner"`
}

// Check returns queue.ErrInvalid for an unknown value.
func (s Settings) Check() error {
	switch s.OnDeadOwner {
	case Stop, AutoRecover:
		return nil
	}
	return fmt.Errorf("on_dead_owner %q is not stop or recover: %w", s.OnDeadOwner, queue.ErrInvalid)
}
