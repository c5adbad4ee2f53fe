package sqlite_test

import (
	"testing"

	"example.com/holdfast/engine/sqlite/internal/drivertest"
)

func TestMain(m *testing.M) { drivertest.Ncruces.Main(m) }

func TestEightProcessesUnderSIGKILL(t *testing.T) { drivertest.Ncruces.Kill(t, nil) }

func TestPool(t *testing.T) { drivertest.Ncruces.Pool(t) }
