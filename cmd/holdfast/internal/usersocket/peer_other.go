//go:build unix && !linux && !darwin && !freebsd

package usersocket

import "errors"

const hasAbstractSockets = false

func peerUID(int) (uint32, error)   { return 0, errors.ErrUnsupported }
func checkUnambiguous(uint32) error { return nil }
