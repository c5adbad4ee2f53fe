//go:build unix

package crash

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/transfer"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// setupSalvage creates a store that does not open and has a payload without a record.
func setupSalvage(t testing.TB, d *simfs.Disk) {
	setupBackupSource(t, d)
	d.Remove(storetest.InSim(disk.FormatFile))
	object := storetest.InSim(disk.ObjectsDir, storetest.NamedToken("stray").String())
	d.MkdirAll(object)
	d.WriteRaw(filepath.Join(object, disk.PayloadFile), []byte(`"stray"`))
}

// salvageOnDisk salvages as the command does. Salvage writes the lost-and-found
// file to the real disk, so this saves its content in j and writes it back before
// the next run, as if the file had survived the crash.
func salvageOnDisk(fsys fsguard.FS, j *explore.Journal) error {
	dir, err := os.MkdirTemp("", "salvage")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	lost := filepath.Join(dir, "lost")
	if e, ok := j.Last("lost"); ok {
		if err := os.WriteFile(lost, []byte(e.Value.(string)), 0o600); err != nil {
			return err
		}
	}

	ctx, o := context.Background(), tinyCrashOptions(fsys)
	from, err := holdfast.OpenDamaged(ctx, simDir, o)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := storetest.OpenForRestore(ctx, crashRestored, o)
	if err != nil {
		return err
	}
	defer to.Close()
	return second(transfer.Salvage(ctx, from, to, lost, transfer.Options{Progress: func(transfer.Phase, int64, int64) {
		if content, err := os.ReadFile(lost); err == nil {
			j.Ack("lost", string(content))
		}
	}}))
}

// After a crash or an error the new store is absent or refuses calls, and a second
// salvage completes it. Otherwise it is complete, and so is the lost-and-found file.
func TestCrashSalvage(t *testing.T) {
	t.Parallel()
	var clean explore.Journal
	want := restoredAs(t, setupSalvage, func(o *holdfast.Options) error { return salvageOnDisk(storetest.Seams(o).FS, &clean) })
	wantLost, ok := clean.Last("lost")
	if !ok || !strings.Contains(wantLost.Value.(string), `"stray"`) {
		t.Fatalf("the lost-and-found file lacks the payload: %v", wantLost)
	}
	sc := restoreScenario(want, salvageOnDisk)
	sc.Name = "salvage"
	sc.Setup = setupSalvage
	checkStore := sc.Check
	sc.Check = func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
		err := checkStore(t, fs, j)
		if got, _ := j.Last("lost"); got.Value != wantLost.Value {
			return errors.Join(err, fmt.Errorf("the lost-and-found file has %q, want %q", got.Value, wantLost.Value))
		}
		return err
	}
	t.Run("crashes", func(t *testing.T) {
		explore.Explore(t, sc, backupBounds(explore.Options{MaxImages: 8, AfterCheck: 1}))
	})
	t.Run("faults", func(t *testing.T) {
		// Not EIO: a salvage takes that for damage to the source.
		o := explore.Options{MaxImages: 1, AfterCheck: -1, Nondeterministic: true, Every: 41, Errnos: []syscall.Errno{syscall.ENOMEM}}
		explore.ExploreErrors(t, sc, backupBounds(o))
	})
}
