//go:build unix

package holdfast

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/explore"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// Marker changes are atomic, and durable once acknowledged.
func TestSourceMarkerCrash(t *testing.T) {
	for name, c := range map[string]struct{ old, next string }{
		"first marker":        {"", "open"},
		"another":             {"open", "closed"},
		"removed":             {"open", ""},
		"no marker to remove": {"", ""},
	} {
		for _, dir := range []string{"/data/q", "/data/f"} {
			t.Run(name+" in "+dir, func(t *testing.T) { sourceMarkerCrash(t, dir, c.old, c.next) })
		}
	}
}

// sourceMarkerCrash explores crashes while the marker in dir changes.
func sourceMarkerCrash(t *testing.T, dir, old, next string) {
	open := func(fs fsguard.FS) (*Source, error) {
		return OpenSource("/data/q", &Options{FailedDir: "/data/f", fs: fs})
	}
	set, remove, read := (*Source).SetMarker, (*Source).RemoveMarker, (*Source).Marker
	if dir == "/data/f" {
		set, remove, read = (*Source).SetFailedMarker, (*Source).RemoveFailedMarker, (*Source).FailedMarker
	}
	sc := explore.Scenario{
		Name: t.Name(),
		Setup: func(t testing.TB, d *simfs.Disk) {
			d.MkdirAll("/data/q")
			d.MkdirAll("/data/f")
			if old != "" {
				d.WriteRaw(dir+"/"+markerFile, []byte(old))
			}
		},
		Run: func(fs fsguard.FS, j *explore.Journal) {
			x, err := open(fs)
			if err != nil {
				return
			}
			defer x.Close()
			if next == "" {
				err = remove(x)
			} else {
				err = set(x, []byte(next))
			}
			if err == nil {
				j.Ack("marker", next)
			}
		},
		Check: func(t testing.TB, fs fsguard.FS, j *explore.Journal) error {
			x, err := open(fs)
			if err != nil {
				return err
			}
			defer x.Close()
			got, exists, err := read(x)
			if err != nil {
				return err
			}
			_, acked := j.Last("marker", explore.Acked)
			if string(got) != next && (acked || string(got) != old) || exists != (len(got) > 0) {
				return fmt.Errorf("the marker is %q (%v), acknowledged %v", got, exists, acked)
			}
			return nil
		},
	}
	explore.Explore(t, sc, explore.Options{})
	explore.ExploreErrors(t, sc, explore.Options{})
}

// An interrupted Recover can be repeated.
func TestSourceRecoverCrash(t *testing.T) {
	for name, c := range map[string]struct {
		set  func(d *simfs.Disk)
		want string
	}{
		"a newer entry in a record": {func(d *simfs.Disk) {
			d.MkdirAll("/data/q/" + retirementsDir + "/a.json")
			d.WriteRaw("/data/q/a.processing", []byte("1"))
			d.WriteRaw("/data/q/"+retirementsDir+"/a.json/entry", []byte("2"))
		}, "claimed=1 pending=2"},
		"a claim with two names": {func(d *simfs.Disk) {
			d.WriteRaw("/data/q/a.processing", []byte("1"))
			d.HardLink("/data/q/a.processing", "/data/q/a.json")
		}, "claimed=1"},
		"a quarantine with two names": {func(d *simfs.Disk) {
			d.WriteRaw("/data/q/a.processing", []byte("1"))
			d.HardLink("/data/q/a.processing", "/data/f/a.json")
		}, "failed=1"},
	} {
		for _, route := range []Route{HardLink, RenameNoReplace} {
			t.Run(name+" by "+route.String(), func(t *testing.T) {
				recover := func(fs fsguard.FS) (string, error) {
					x, err := OpenSource("/data/q", &Options{FailedDir: "/data/f", ClaimBy: route, fs: fs})
					if err != nil {
						return "", err
					}
					defer x.Close()
					x.s.link.proven = true
					// Remove the crashed process's lock.
					if _, err := x.RemoveLock(namesOf("a").lock); err != nil && !errors.Is(err, ErrNotFound) {
						return "", err
					}
					if err := errors.Join(x.Recover(context.Background(), "a"), x.Sync()); err != nil {
						return "", err
					}
					v, err := x.Survey()
					if err != nil || len(v.Records) > 0 {
						return "", errors.Join(err, fmt.Errorf("records %v", v.Records))
					}
					var found []string
					for _, e := range v.Entries {
						text, err := x.Read(e)
						if err != nil {
							return "", err
						}
						found = append(found, e.State.String()+"="+string(text))
					}
					return strings.Join(found, " "), nil
				}
				sc := explore.Scenario{
					Name:  t.Name(),
					Setup: func(t testing.TB, d *simfs.Disk) { d.MkdirAll("/data/q"); d.MkdirAll("/data/f"); c.set(d) },
					Run: func(fs fsguard.FS, j *explore.Journal) {
						if _, err := recover(fs); err == nil {
							j.Ack("recovered", nil)
						}
					},
					Check: func(t testing.TB, fs fsguard.FS, _ *explore.Journal) error {
						got, err := recover(fs)
						if err == nil && got != c.want {
							err = fmt.Errorf("recovered to %q, want %q", got, c.want)
						}
						return err
					},
				}
				explore.Explore(t, sc, explore.Options{MaxImages: 32, AfterCheck: 4})
			})
		}
	}
}
