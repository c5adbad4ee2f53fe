//go:build unix

package doctorcmd

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"example.com/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/doctor"
)

// The text output fits in 60 columns, states each reason once and ends with the
// verdict. A failed store is kept.
func TestPowerTestTextOutput(t *testing.T) {
	s := prepared(t, 5, 3)
	remove := "remove it  rm -r " + powerDir(s) + "\n"
	if len(remove) > reportWidth {
		remove = "remove it\nrm -r " + powerDir(s) + "\n" // not wrapped
	}
	const keep = "keep it    the store, and send it with this output"
	for _, c := range []struct {
		args, boot, last string
		has              []string
		err              string
	}{
		{"--acknowledged 3", anotherBoot, "PASS", []string{"noted      step 3 was acknowledged last", "holds      exactly the first 3 steps", "not proven the next time: one pass", remove}, ""},
		{"", anotherBoot, "CONSISTENT", []string{"noted      nobody says which step", "not proven that nothing is lost: ", remove}, ""},
		{"--acknowledged 3", "", "PASS", []string{"warning    whether there was a reboot cannot be told here:", remove}, ""},
		{"--acknowledged 3", "this", "NO POWER CUT", []string{"warning    no reboot since it was prepared: this proves\n           nothing about power", remove}, "the power was not away: "},
		{"--acknowledged 4", anotherBoot, "FAIL", []string{"reason     step 4 was acknowledged, and the store holds 3", keep}, "the power test failed: read the number again: it is that of the last complete line; "},
		{"--acknowledged 4", "this", "FAIL", []string{"reason     step 4 was acknowledged, and the store holds 3", keep}, "the power test failed: read the number again: "},
	} {
		boot := c.boot
		if boot == "this" {
			if boot = doctor.SystemBoot().ID; boot == "" {
				continue // no boot ID on this system
			}
		}
		setOrigin(s, powerOrigin{5, boot})
		got := s.Run(append([]string{"doctor", "--power-test", "check"}, strings.Fields(c.args)...)...)
		all := clitest.Lines(got.Out)
		if all[len(all)-1] != c.last {
			t.Errorf("%s: it ends with %q", c.args, all[len(all)-1])
		}
		for _, part := range append(c.has, "store ", "seed       5") {
			if !strings.Contains("\n"+got.Out, "\n"+part) {
				t.Errorf("%s: no %q in\n%s", c.args, part, got.Out)
			}
		}
		if !strings.Contains(got.Err, c.err) || (got.Err == "") != (c.err == "") || strings.Contains(got.Err, "the store holds") {
			t.Errorf("%s: %q, want %q", c.args, got.Err, c.err)
		}
		if c.last == "FAIL" && strings.Contains(got.Out, "rm -r") {
			t.Errorf("it says to remove the evidence:\n%s", got.Out)
		}
		narrow(t, got.Out)
	}
}

// An unchanged boot ID prevents a PASS, but not a FAIL.
func TestPowerTestReportsAReboot(t *testing.T) {
	s := prepared(t, 1, 2)
	this := doctor.SystemBoot().ID
	for name, c := range map[string]struct {
		boot    string
		want    string // rebooted
		says    string // what is not proven
		verdict string
	}{
		"this boot":    {this, "false", "anything about power: there was no reboot", uncut()},
		"another boot": {anotherBoot, "true", "that the power was away", powerPass},
		"unknown":      {"", "null", "that there was a reboot", powerPass},
	} {
		if this == "" {
			c.want, c.says = "null", "that there was a reboot"
		}
		setOrigin(s, powerOrigin{1, c.boot})
		r := checked(s, c.verdict, "--acknowledged", "2")
		got := "null"
		if r.Rebooted != nil {
			got = fmt.Sprint(*r.Rebooted)
		}
		if got != c.want || !strings.Contains(strings.Join(r.NotProven, "\n"), c.says) {
			t.Errorf("%s: rebooted %s, %q; want %s, %q", name, got, r.NotProven, c.want, c.says)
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
		mount *doctor.Mount
		want  string // empty: nothing
	}{
		"barriers":                     {&doctor.Mount{Point: "/data", Options: []string{"rw"}}, ""},
		"none":                         {&doctor.Mount{Point: "/data", Options: []string{"rw", "nobarrier"}}, "/data is mounted with nobarrier"},
		"f2fs checkpoints still flush": {&doctor.Mount{Point: "/data", Options: []string{"rw", "fsync_mode=nobarrier"}}, ""},
		"unknown":                      {nil, "anything, where a mount option turns barriers off: the options cannot be read here"},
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
