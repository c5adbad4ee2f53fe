//go:build unix

package scenario

import (
	"context"
	"fmt"
	"testing"

	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/storetest"
)

// Each step first opens the import, as a resuming process would. Opening an
// existing import makes no commit.

func importStep(f func(ctx context.Context, i filestore.Import) error) Step {
	return func(ctx context.Context, s *holdfast.Store, _ Receipts) error {
		i, err := filestore.Of(s).OpenImport(ctx, "mail", filestore.ImportToken(storetest.NamedToken("import")))
		if err != nil {
			return err
		}
		return f(ctx, i)
	}
}

// adding returns a step that adds ms and expects n of them to be new.
func adding(n int, ms ...filestore.Imported) Step {
	return importStep(func(ctx context.Context, i filestore.Import) error {
		got, err := i.Add(ctx, ms...)
		if err == nil && got != n && got != 0 { // 0 if an uncertain attempt did commit
			return fmt.Errorf("added %d, want %d", got, n)
		}
		return err
	})
}

// withImport extends WithClaims with an open import that holds ImportFirst.
func withImport(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
	storetest.WithClaims(t, d, s)
	storetest.MustImport(t, s, "mail", storetest.NamedToken("import"), storetest.ImportFirst...)
}

var importScenarios = []Scenario{
	{Name: "import", Setup: storetest.WithThree, Steps: []Step{
		importStep(func(context.Context, filestore.Import) error { return nil }),
		adding(3, storetest.ImportFirst...),
	}},
	{Name: "import-close", Setup: withImport, Steps: []Step{
		adding(2, append(storetest.ImportFirst[:2:2], storetest.ImportSecond...)...),
		importStep(func(ctx context.Context, i filestore.Import) error { return i.Close(ctx) }),
	}},
	{Name: "import-abandon", Setup: withImport, Steps: []Step{
		importStep(func(ctx context.Context, i filestore.Import) error { return i.Abandon(ctx) }),
	}},
}
