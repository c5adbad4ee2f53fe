//go:build unix

package ncruces

import (
	"testing"

	_ "github.com/ncruces/go-sqlite3/driver"

	"example.com/holdfast/engine/sqlite/internal/drivertest"
)

func TestMain(m *testing.M) { drivertest.Ncruces.Main(m) }

// Package sqlite runs the other tests on this driver.
func TestWithCommand(t *testing.T) { drivertest.Ncruces.WithCommand(t) }
