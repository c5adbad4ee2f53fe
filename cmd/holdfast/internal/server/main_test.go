//go:build unix

package server

import (
	"testing"

	"example.com/holdfast/internal/crashtest/testrun"
)

func TestMain(m *testing.M) {
	testrun.Main(m, map[string]func([]string) error{"panic": servePanic})
}
