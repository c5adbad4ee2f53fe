//go:build unix

package modernc

import (
	"testing"

	_ "modernc.org/sqlite"

	"example.com/holdfast/engine/sqlite/internal/drivertest"
)

func TestMain(m *testing.M) { drivertest.Modernc.Main(m) }

func TestConformance(t *testing.T) { drivertest.Modernc.Conformance(t) }

func TestPool(t *testing.T) { drivertest.Modernc.Pool(t) }

func TestWithCommand(t *testing.T) { drivertest.Modernc.WithCommand(t) }
