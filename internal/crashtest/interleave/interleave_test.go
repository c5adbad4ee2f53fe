//go:build unix

package interleave

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"example.com/holdfast/internal/crashtest/inject"
	"example.com/holdfast/internal/crashtest/simfs"
	"example.com/holdfast/internal/fsguard"
)

// The correct protocol passes every schedule, kill and power loss.
func TestCorrectProgramPasses(t *testing.T) {
	two := Interleave(t, toyInterleaving("", 2, 1), Options{MaxSchedules: 40, Random: 10, Kills: 1, PowerCuts: 1})
	if len(two.Schedules) != 2 || two.Schedules[0] != 2 || two.Schedules[1] != 40 || two.Possible[1] <= 40 || two.Random != 10 {
		t.Errorf("schedules: %v", two)
	}
	if two.Kills < 150 || two.PowerCuts < two.Kills+70 || two.Images < two.PowerCuts || two.Checks != 52+two.Kills+two.Images {
		t.Errorf("too little was explored: %v", two)
	}
	three := Interleave(t, toyInterleaving("", 3, 1), Options{Preemptions: -1, Random: -1, Kills: -1, PowerCuts: -1})
	if len(three.Schedules) != 1 || three.Schedules[0] < 6 || three.Possible[0] != three.Schedules[0] {
		t.Errorf("want every order of three contending clients: %v", three)
	}
}

// Each fault is detected, and the printed replay line reproduces it.
func TestInterleaveDetectsFaults(t *testing.T) {
	none := Options{Random: -1, Kills: -1, PowerCuts: -1}
	random, kills, losses := none, none, none
	random.Preemptions, random.Random = -1, 50
	kills.Preemptions, kills.Kills, kills.AfterKill = -1, 1, -1
	losses.Preemptions, losses.PowerCuts = -1, 1
	after := kills
	after.AfterKill = 4
	for _, c := range []struct {
		fault inject.FSFault
		o     Options
		want  string // pattern of the expected failure
	}{
		{inject.NoLock, none, `toy: \d+:[ab].*(returned twice|want both|no such file)`},
		{inject.NoLock, random, `toy: \d+:[ab].*(returned twice|want both|no such file)`},
		{inject.NoUnlock, none, `toy: usual: deadlock: b waits in lock turn`},
		{noRecovery, kills, `kill-[ab]-(before|after)-\d+: left \d, right \d, want both`},
		{inject.DropDirSync, losses, `off-at-(\d+|end) image=.*want both from`},
		{inject.DropDirSync, after, `kill-[ab]-(before|after)-\d+ off-at-end image=.*want both from`},
	} {
		t.Run(string(c.fault), func(t *testing.T) {
			s := toyInterleaving(c.fault, 2, 1)
			_, err := interleave(t, s, c.o)
			if err == nil {
				t.Fatal("the fault was not detected")
			}
			found := err.Error()
			first, _, _ := strings.Cut(found, "\n")
			if !regexp.MustCompile(c.want).MatchString(first) {
				t.Fatalf("found %q, want %s", first, c.want)
			}
			for _, part := range []string{"\nreplay:\n", "\nthe steps:\n", "\noperations of b:\n", "\nthe final disk"} {
				if !strings.Contains(found, part) {
					t.Errorf("the report does not contain %q:\n%s", part, found)
				}
			}
			path := regexp.MustCompile(`CRASHTEST_REPLAY='(.*)' go test`).FindStringSubmatch(found)
			if path == nil {
				t.Fatalf("no replay line in:\n%s", found)
			}
			t.Setenv("CRASHTEST_REPLAY", path[1])
			if _, again := interleave(t, s, c.o); again == nil || again.Error() != found {
				t.Errorf("the replay reported\n%v\nthe exploration reported\n%s", again, found)
			}
			if _, err := interleave(t, toyInterleaving("", 2, 1), c.o); err != nil && !errors.Is(err, errScheduleMismatch) {
				t.Errorf("replay of the correct program: %v", err)
			}
		})
	}
}

// Each fault goes undetected without the exploration that targets it.
func TestWeakerInterleavingsMissFaults(t *testing.T) {
	usual := Options{Preemptions: -1, Random: -1, Kills: -1, PowerCuts: -1}
	for _, fault := range []inject.FSFault{inject.NoLock, noRecovery, inject.DropDirSync} {
		if _, err := interleave(t, toyInterleaving(fault, 2, 1), usual); err != nil {
			t.Errorf("%s: %v", fault, err)
		}
	}
	for _, fault := range []inject.FSFault{noRecovery, inject.DropDirSync} {
		o := usual
		o.Preemptions, o.MaxSchedules = 1, 40
		if _, err := interleave(t, toyInterleaving(fault, 2, 1), o); err != nil {
			t.Errorf("%s: %v", fault, err)
		}
	}
}

// String and parseSchedule round-trip.
func TestInterleaveScheduleText(t *testing.T) {
	for _, text := range []string{
		"usual", "12:b", "12:b 40:a1", "kill-b-before-57", "3:b kill-a-after-0",
		"off-at-0 image=-", "12:b off-at-60 image=4:011,7:h12", "kill-b-after-5 off-at-end image=4:0",
	} {
		s, err := parseSchedule(text)
		if err != nil || s.String() != text {
			t.Errorf("%q reads back as %q, %v", text, s, err)
		}
	}
	for _, text := range []string{"12", "12:", "x:b", "1:bx", "kill-b-5", "kill-b-beside-5", "off-at-x", "sideways"} {
		if s, err := parseSchedule(text); err == nil {
			t.Errorf("%q reads as %q", text, s)
		}
	}
}

// Panics, errors and nondeterminism fail the test.
func TestInterleaveBadPrograms(t *testing.T) {
	for _, c := range []struct {
		name string
		run  func(c *Client, times int) error
		want string
	}{
		{"panics", func(*Client, int) error { panic("ouch") }, "client a: panic: ouch"},
		{"fails", func(c *Client, _ int) error { _, err := c.FS.OpenRoot("/nowhere"); return err }, "client a: openroot /nowhere"},
		{"never ends", func(c *Client, _ int) error {
			for {
				if err := c.Pause("again"); err != nil {
					return nil
				}
			}
		}, "still running after"},
		{"differs", func(c *Client, times int) error {
			for range max(1, 4-times) {
				if err := c.Pause("again"); err != nil {
					return err
				}
			}
			return nil
		}, errScheduleMismatch.Error()},
	} {
		t.Run(c.name, func(t *testing.T) {
			times := 0
			s := Interleaving{Name: c.name, Clients: 2, Setup: func(testing.TB, *simfs.Disk) {}, Begin: func() Play {
				times++
				return &program{c.run, times}
			}}
			if _, err := interleave(t, s, Options{}); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("found %v, want %q", err, c.want)
			}
		})
	}
}

// A program is a Play without checks.
type program struct {
	run   func(c *Client, times int) error
	times int
}

func (p *program) Open(*Client) error          { return nil }
func (p *program) Run(c *Client) error         { return p.run(c, p.times) }
func (p *program) Kill(_ *Client, kill func()) { kill() }
func (p *program) Cut() func(testing.TB, fsguard.FS, bool) error {
	return func(testing.TB, fsguard.FS, bool) error { return nil }
}
