//go:build unix

package golden

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/fsguard"
	"example.com/holdfast/queue"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/storetest"
)

// After a kill or a power cut in the commit that upgrades a file store, state.json
// is as the earlier release left it, or has the new version and the whole commit.
func TestCrashInTheUpgradingCommit(t *testing.T) {
	testrun.NeedFull(t, "verifies a large store after each crash")
	for _, dir := range releases(t) {
		if dir != latest(t) {
			t.Run(filepath.Base(dir), func(t *testing.T) { exploreUpgrade(t, dir) })
		}
	}
}

func exploreUpgrade(t *testing.T, dir string) {
	ctx := context.Background()
	saved := os.DirFS(filepath.Join(dir, "file"))
	savedState := must(fs.ReadFile(saved, path.Join(disk.NamespaceDir, disk.StateFile)))
	message := queue.Message{ID: "a", Payload: one}
	openSimulated := func(fsys fsguard.FS) (*holdfast.Store, error) {
		o := storetest.SimOptions(fsys)
		storetest.Seams(o).Clock = newClock()
		return holdfast.Open(ctx, storetest.SimDir, o)
	}
	// Generations are random, so the new message is not compared.
	oldRecords := func(s queue.Store) string {
		return withoutQueue("new", recordsOf(t, s, func(v any) any { return v }))
	}
	want := oldRecords(openFile(t, dir, newClock()))

	scenario := explore.Scenario{
		Name:  "upgrade",
		Setup: func(_ testing.TB, d *simfs.Disk) { copyToSimulatedDisk(d, saved) },
		Run: func(fsys fsguard.FS, j *explore.Journal) {
			s, err := openSimulated(fsys)
			if err != nil {
				return
			}
			defer s.Close()
			if _, err := s.Enqueue(ctx, "new", message); err == nil {
				j.Ack("enqueue", nil)
			}
		},
		Check: func(_ testing.TB, fsys fsguard.FS, j *explore.Journal) error {
			state, err := readState(fsys)
			if err != nil {
				return err
			}
			upgraded := bytes.Contains(state, []byte(currentVersions["file"]))
			if !upgraded && !bytes.Equal(state, savedState) {
				return errors.New("state.json has changed, and has the old version")
			}
			s, err := openSimulated(fsys)
			if err != nil {
				return err
			}
			defer s.Close()

			// The store recovers by itself, because the fixture has given consent.
			_, err = s.Enqueue(ctx, "new", message)
			committed := errors.Is(err, queue.ErrDuplicate)
			if err != nil && !committed {
				return err
			}
			if _, acked := j.Last("enqueue", explore.Acked); acked && !committed || committed != upgraded {
				return fmt.Errorf("acknowledged: %v, committed: %v, upgraded: %v", acked, committed, upgraded)
			}
			j.Ack("enqueue", nil)
			if oldRecords(s) != want {
				return errors.New("the records of the earlier release have changed")
			}
			return s.Verify(ctx)
		},
	}
	explore.Explore(t, scenario, explore.Options{MaxImages: 4, AfterCheck: 1, Every: storetest.Sized(3, 1)})
}

func withoutQueue(name, records string) string {
	return regexp.MustCompile(`(?m)^\S+ `+name+` .*\n`).ReplaceAllString(records, "")
}

func copyToSimulatedDisk(d *simfs.Disk, store fs.FS) {
	check(fs.WalkDir(store, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		to := path.Join(storetest.SimDir, name)
		if entry.IsDir() {
			d.MkdirAll(to)
		} else {
			d.WriteRaw(to, must(fs.ReadFile(store, name)))
		}
		return nil
	}))
}

func readState(fsys fsguard.FS) ([]byte, error) {
	dir, err := fsys.OpenRoot(storetest.InSim())
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	file, err := dir.Open(disk.StateFile)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return fsguard.ReadAll(file, 1<<20)
}
