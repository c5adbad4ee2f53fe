//go:build unix

package doctor

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

// The text states the verdict, and never suggests removing a failed test.
func TestPowerTestTextOutput(t *testing.T) {
	s := prepared(t, 5, 3)
	for args, verdict := range map[string]string{"--acknowledged 3": "PASS", "": "CONSISTENT", "--acknowledged 4": "FAIL"} {
		got := s.Run(strings.Fields("doctor --power-test check " + args)...)
		if !strings.Contains(got.Out, "\n"+verdict+":") || strings.Contains(got.Out+got.Err, "rm -r") == (verdict == "FAIL") {
			t.Errorf("%q: got %+v, want %s", args, got, verdict)
		}
	}
}

// An unchanged boot ID prevents a PASS, but not a FAIL.
func TestPowerTestReportsAReboot(t *testing.T) {
	s := prepared(t, 1, 2)
	this := systemBoot().ID
	for name, c := range map[string]struct {
		boot    string
		want    string // rebooted
		verdict string
	}{
		"this boot":    {this, "false", verdictWithoutReboot()},
		"another boot": {anotherBoot, "true", powerPass},
		"unknown":      {"", "null", powerPass},
	} {
		if this == "" {
			c.want = "null"
		}
		setOrigin(s, powerOrigin{1, c.boot})
		r := checked(s, c.verdict, "--acknowledged", "2")
		got := "null"
		if r.Rebooted != nil {
			got = fmt.Sprint(*r.Rebooted)
		}
		if got != c.want {
			t.Errorf("%s: rebooted %s, want %s", name, got, c.want)
		}
		checked(s, powerFail, "--acknowledged", "3")
	}
	setOrigin(s, powerOrigin{1, this})
	if r := checked(s, cmp.Or(map[bool]string{true: powerConsistent}[this == ""], powerNoCut)); r.Acknowledged != nil {
		t.Errorf("%+v", r)
	}
}

// The result mentions mount options that disable syncing.
func TestPowerTestReportsTheBarriers(t *testing.T) {
	for name, c := range map[string]struct {
		mount *mountInfo
		want  string // empty: nothing
	}{
		"barriers":                     {&mountInfo{Point: "/data", Options: []string{"rw"}}, ""},
		"none":                         {&mountInfo{Point: "/data", Options: []string{"rw", "nobarrier"}}, "/data is mounted with nobarrier"},
		"f2fs checkpoints still flush": {&mountInfo{Point: "/data", Options: []string{"rw", "fsync_mode=nobarrier"}}, ""},
		"unknown":                      {nil, "mount options"},
	} {
		n, rebooted := uint64(1), true
		k := powerChecker{mount: c.mount, result: powerResult{Steps: &n, Acknowledged: &n, Rebooted: &rebooted}}
		k.conclude()
		last := k.result.NotProven[len(k.result.NotProven)-1]
		if !strings.Contains(last, c.want) || c.want == "" && strings.Contains(strings.Join(k.result.NotProven, "\n"), "barrier") {
			t.Errorf("%s: %q, want %q", name, k.result.NotProven, c.want)
		}
	}
}
