//go:build unix && cgo

package mattn

import (
	"testing"

	_ "github.com/mattn/go-sqlite3"

	"example.com/holdfast/engine/sqlite/internal/drivertest"
)

func TestMain(m *testing.M) { drivertest.Mattn.Main(m) }

func TestConformance(t *testing.T) { drivertest.Mattn.Conformance(t) }

func TestPool(t *testing.T) { drivertest.Mattn.Pool(t) }

func TestWithCommand(t *testing.T) { drivertest.Mattn.WithCommand(t) }
