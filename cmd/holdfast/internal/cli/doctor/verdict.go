//go:build unix

package doctor

import (
	"fmt"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
)

// The verdicts of a power test.
const (
	powerPass       = "pass"
	powerConsistent = "consistent"   // the last acknowledged step was not given
	powerNoCut      = "no_power_cut" // consistent, but there was no reboot
	powerFail       = "fail"
)

// powerResult is the JSON output of --power-test check.
type powerResult struct {
	OK           bool     `json:"ok"`
	Verdict      string   `json:"verdict"` // pass, consistent, no_power_cut, fail
	Dir          string   `json:"dir"`
	Seed         *uint64  `json:"seed"`         // null if unreadable
	Steps        *uint64  `json:"steps"`        // last step in the store; null if none matches
	Acknowledged *uint64  `json:"acknowledged"` // null if not given
	Rebooted     *bool    `json:"rebooted"`     // since prepare; null if unknown
	Recovered    bool     `json:"recovered"`    // a commit had been interrupted
	Reasons      []string `json:"reasons"`      // why the test failed
	Proven       []string `json:"proven"`
	NotProven    []string `json:"not_proven"`
	Next         string   `json:"next"` // suggested command
}

// conclude sets the verdict and lists what it does and does not prove.
func (c *powerChecker) conclude() {
	r := &c.result
	if len(r.Reasons) > 0 {
		r.Verdict = powerFail
		r.Next = c.sess.Suggest("holdfast doctor {store}")
		return
	}
	r.OK = true
	r.Verdict = powerPass
	r.Proven = append(r.Proven, fmt.Sprintf("the store is undamaged and matches step %d exactly", *r.Steps))
	if r.Acknowledged == nil {
		r.Verdict = powerConsistent
		r.NotProven = append(r.NotProven, "lost steps cannot be detected without --acknowledged or --journal")
	} else {
		r.Proven = append(r.Proven, fmt.Sprintf("all %d acknowledged steps are in the store", *r.Acknowledged))
	}
	switch {
	case r.Rebooted == nil:
		r.NotProven = append(r.NotProven, "this system has no boot ID, so doctor cannot confirm that it rebooted")
	case !*r.Rebooted:
		r.OK = false
		r.Verdict = powerNoCut
		r.NotProven = append(r.NotProven, "the system has not rebooted since prepare, so no power cut was tested")
	default:
		r.NotProven = append(r.NotProven, "doctor cannot tell a power cut from a clean reboot, which flushes all data")
	}
	r.NotProven = append(r.NotProven, "one power cut tests one moment; repeat the test at least ten times")
	if c.mount == nil {
		r.NotProven = append(r.NotProven, "the mount options could not be read, and some of them weaken fsync")
	} else if option, _ := c.mount.Unsynced(); option != "" {
		r.NotProven = append(r.NotProven, fmt.Sprintf("%s is mounted with %s, so commits are not flushed to the device", c.mount.Point, option))
	}
}

// failure returns the error for the verdict, or nil if the check passed.
func (c *powerChecker) failure() error {
	r := c.result
	switch {
	case r.OK:
		return nil
	case r.Verdict == powerNoCut:
		return clierr.With(fmt.Errorf("%w; remove this test and prepare another", clierr.ErrNoPowerCut), clierr.Details{Run: r.Next})
	}
	text := "check the mount options; if doctor finds no problem with them, please report a bug " +
		"with this output and the store"
	if c.behind {
		text = "make sure that --acknowledged is the number on the last complete line, then " + text
	}
	if c.sess.JSON { // stderr may be all that is kept
		text = r.Reasons[0] + "; " + text
	}
	return clierr.With(fmt.Errorf("%w: %s", clierr.ErrPowerTest, text), clierr.Details{Run: r.Next})
}

func (c *powerChecker) print() {
	sess, r := c.sess, c.result
	if sess.JSON {
		sess.PrintJSON(r)
		return
	}
	paragraph(sess, "", "Checking the power test in "+r.Dir)
	sess.Printf("\nseed                    %s\n", numberText(r.Seed))
	sess.Printf("last step acknowledged  %s\n", numberText(r.Acknowledged))
	sess.Printf("last step in the store  %s\n", numberText(r.Steps))
	if r.Recovered {
		sess.Printf("interrupted commit      recovered\n")
	}
	printList(sess, "Problems:", r.Reasons)
	printList(sess, "This shows that:", r.Proven)
	printList(sess, "Limits of this result:", r.NotProven)
	if r.OK { // any other verdict prints its command with the error
		printCommand(sess, "Remove the test before you prepare another:", r.Next)
	}
	sess.Printf("\n")
	paragraph(sess, "", powerVerdicts[r.Verdict])
}

func numberText(n *uint64) string {
	if n == nil {
		return "unknown"
	}
	return display.Uint(*n)
}

var powerVerdicts = map[string]string{
	powerPass:       "PASS: every acknowledged step survived.",
	powerConsistent: "CONSISTENT: the store is undamaged, but it was not checked for lost steps.",
	powerNoCut:      "NO POWER CUT: repeat the test and cut the power while it runs.",
	powerFail:       "FAIL: keep the test directory for a bug report.",
}
