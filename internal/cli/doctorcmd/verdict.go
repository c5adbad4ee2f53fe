//go:build unix

package doctorcmd

import (
	"fmt"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/display"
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
		r.Verdict, r.Next = powerFail, "holdfast doctor --dir "+display.ShellQuote(c.sess.Dir)
		return
	}
	r.OK, r.Verdict = true, powerPass
	r.Proven = append(r.Proven, fmt.Sprintf("the store is whole, and is exactly what its first %d steps lead to", *r.Steps))
	if r.Acknowledged == nil {
		r.Verdict = powerConsistent
		r.NotProven = append(r.NotProven, "that nothing is lost: without the last acknowledged number only the store's consistency can be told")
	} else {
		r.Proven = append(r.Proven, fmt.Sprintf("of the %d steps that were acknowledged none is lost", *r.Acknowledged))
	}
	switch {
	case r.Rebooted == nil:
		r.NotProven = append(r.NotProven, "that there was a reboot: the boot id cannot be read here; you have to know it")
	case !*r.Rebooted:
		r.OK, r.Verdict = false, powerNoCut
		r.NotProven = append(r.NotProven, "anything about power: there was no reboot since the test was prepared")
	default:
		r.NotProven = append(r.NotProven, "that the power was away: the boot id tells a reboot, and a reboot in good order syncs everything first")
	}
	r.NotProven = append(r.NotProven, "the next time: one pass is one moment; repeat it, ten times and more")
	if c.mount == nil {
		r.NotProven = append(r.NotProven, "anything, where a mount option turns barriers off: the options cannot be read here")
	} else if option, _ := c.mount.Unsynced(); option != "" {
		r.NotProven = append(r.NotProven, fmt.Sprintf("durability: %s is mounted with %s, so commits are not flushed to the device", c.mount.Point, option))
	}
}

// failure returns the error for the verdict, or nil if the check passed.
func (c *powerChecker) failure() error {
	r := c.result
	switch {
	case r.OK:
		return nil
	case r.Verdict == powerNoCut:
		return clierr.With(fmt.Errorf("%w: there was no reboot since prepare, and so nothing was tested; remove it and prepare another", clierr.ErrNoPowerCut), clierr.Details{Run: r.Next})
	}
	text := "look at the mount options; if they are sound please report it, with this output and the store"
	if c.behind {
		text = readAgain + "; if it is right, " + text
	}
	if c.sess.JSON { // stderr may be all that is kept
		text = r.Reasons[0] + "; " + text
	}
	return clierr.With(fmt.Errorf("%w: %s", clierr.ErrPowerTest, text), clierr.Details{Run: r.Next})
}

// readAgain is the advice when the store is behind --acknowledged.
const readAgain = "read the number again: it is that of the last complete line"

func (c *powerChecker) print() {
	sess, r := c.sess, c.result
	if sess.JSON {
		sess.PrintJSON(r)
		return
	}
	paragraph(sess, "store", r.Dir)
	if r.Seed != nil {
		paragraph(sess, "seed", fmt.Sprint(*r.Seed))
	}
	if r.Recovered {
		paragraph(sess, "recovered", "it stood inside a commit; nothing was undone")
	}
	if r.Steps != nil {
		paragraph(sess, "holds", fmt.Sprintf("exactly the first %s", display.Plural(int64(*r.Steps), "step")))
	}
	if r.Acknowledged != nil {
		paragraph(sess, "noted", fmt.Sprintf("step %d was acknowledged last", *r.Acknowledged))
	} else {
		paragraph(sess, "noted", "nobody says which step was acknowledged last: give --acknowledged N or --journal")
	}
	switch {
	case r.Verdict == powerFail:
	case r.Rebooted == nil:
		paragraph(sess, "warning", "whether there was a reboot cannot be told here: without one this proves nothing about power")
	case !*r.Rebooted:
		paragraph(sess, "warning", "no reboot since it was prepared: this proves nothing about power")
	}
	for _, part := range []struct {
		name  string
		texts []string
	}{{"reason", r.Reasons}, {"proven", r.Proven}, {"not proven", r.NotProven}} {
		for _, text := range part.texts {
			paragraph(sess, part.name, text)
		}
	}
	if r.Verdict == powerFail {
		paragraph(sess, "keep it", "the store, and send it with this output")
	} else {
		printCommand(sess, "remove it", r.Next)
	}
	sess.Printf("%s\n", verdictText[r.Verdict])
}

var verdictText = map[string]string{powerPass: "PASS", powerConsistent: "CONSISTENT", powerNoCut: "NO POWER CUT", powerFail: "FAIL"}
