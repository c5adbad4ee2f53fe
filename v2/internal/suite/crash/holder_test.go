//go:build unix

package crash

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/filestore"
	"example.com/holdfast/internal/fsguard"
	holdfast "example.com/holdfast/v2"
	"example.com/holdfast/v2/internal/disk"
	"example.com/holdfast/v2/internal/liveness"
	"example.com/holdfast/v2/internal/storetest"
	"example.com/holdfast/v2/internal/storetest/scenario"
)

// holderScenario creates a holder and sweeps two dead ones, of which one has a
// lease.
func holderScenario() explore.Scenario {
	named, garbage := disk.Token{1}, disk.Token{2}
	open := func(fs fsguard.FS) (*holdfast.Store, error) {
		o := storetest.SimOptions(fs)
		storetest.Seams(o).Holders = &liveness.Registry{}
		return holdfast.Open(context.Background(), simDir, o)
	}
	keepNamed := func(h disk.Token) bool { return h == named }
	return explore.Scenario{
		Name: "holder",
		Setup: func(t testing.TB, d *simfs.Disk) {
			scenario.Scenario{Setup: func(t testing.TB, d *simfs.Disk, s *holdfast.Store) {
				storetest.WithClaims(t, d, s)
				var err error
				named, err = storetest.HoldNow(s)
				mustDo(t, err)
			}}.Create(t, d)
			d.WriteRaw(storetest.InSim(disk.HoldersDir+"/"+garbage.String()), nil)
		},
		Run: func(fs fsguard.FS, j *explore.Journal) {
			s, err := open(fs)
			if err != nil {
				return
			}
			defer s.Close()
			j.Begin("holder", nil)
			if name, err := storetest.HoldNow(s); err == nil {
				j.Ack("holder", name)
			}
			_ = storetest.ProveUnderLock(s, func(v *liveness.Prover) error {
				_, _ = v.Dead(named)
				v.Sweep(keepNamed)
				return nil
			})
		},
		Check: func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
			s, err := open(fs)
			if err != nil {
				return err
			}
			defer s.Close()
			ours, err := storetest.HoldNow(s)
			if err != nil {
				return err
			}
			if report, err := filestore.Of(s).Verify(context.Background(), filestore.VerifyOptions{}); err != nil || !report.OK || !report.Confirmed {
				return fmt.Errorf("verify: %+v, %v", report, err)
			}
			return storetest.ProveUnderLock(s, func(v *liveness.Prover) error {
				dir, err := storetest.Inside(s).Session.Handles.Namespace.OpenDir(disk.HoldersDir)
				if err != nil {
					return err
				}
				defer dir.Close()
				entries, err := dir.ReadDir()
				if err != nil {
					return err
				}
				for _, name := range entries {
					h, ok := disk.ParseToken(name)
					if !ok {
						return fmt.Errorf("%q is not a holder name", name)
					}
					if dead, err := v.Dead(h); dead != (h != ours) || err != nil {
						return fmt.Errorf("%s is dead: %v, %v", name, dead, err)
					}
				}
				if e, acked := j.Last("holder", explore.Acked); acked && !slices.Contains(entries, e.Value.(disk.Token).String()) {
					// The power loss removed the file, which leaves no proof of death.
					if dead, err := v.Dead(e.Value.(disk.Token)); dead || err != nil {
						return fmt.Errorf("death of a holder whose file is missing: %v, %v", dead, err)
					}
				}
				v.Sweep(keepNamed)
				left, err := dir.ReadDir()
				want := []string{named.String(), ours.String()}
				slices.Sort(want)
				if !slices.Equal(left, want) || err != nil {
					return fmt.Errorf("a sweep of %q left %q, want %q, %v", entries, left, want, err)
				}
				return nil
			})
		},
	}
}

// After any crash, holder files with leases remain, dead holders are detected
// and unused files are swept.
func TestHolderCrash(t *testing.T) {
	t.Parallel()
	explore.Explore(t, holderScenario(), sampleImages(explore.Options{Reads: true, MaxImages: 64, AfterCheck: 16}))
	explore.ExploreErrors(t, holderScenario(), samplePoints(explore.Options{MaxImages: 8, AfterCheck: -1, Persistent: true}))
}
