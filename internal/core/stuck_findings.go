package core

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"example.com/holdfast/queue"
)

// An obstacle is a pause or a processing message that has held up others for
// too long.
type obstacle struct {
	since          int64 // 0: unknown
	ofQueue        bool  // it is a pause of the queue itself
	detail, remedy string
}

// maxNamedObstacles is how many obstacles the detail of a finding describes.
const maxNamedObstacles = 5

// addObstacles adds one warning for the list, with the remedy of the oldest.
func (j judge) addObstacles(code queue.FindingCode, name string, list []obstacle) {
	if len(list) == 0 {
		return
	}
	slices.SortStableFunc(list, func(a, b obstacle) int { return cmp.Compare(a.since, b.since) })
	var details []string
	for _, o := range list[:min(len(list), maxNamedObstacles)] {
		details = append(details, o.detail)
	}
	if more := len(list) - len(details); more > 0 {
		details = append(details, fmt.Sprintf("and at least %d more", more))
	}
	j.Add(queue.Finding{
		Code: code, Severity: queue.Warning, Queue: name, Since: optionalTime(list[0].since),
		Detail: strings.Join(details, "; "), Remedy: list[0].remedy,
	})
}

// pauses returns the pauses that have no end, and the timed ones that are too
// long or have been renewed.
func (j judge) pauses(name string, list []PauseFacts) (indefinite, long []obstacle) {
	for _, p := range list {
		o, found := j.pause(name, p)
		switch {
		case !found:
		case p.Paused:
			indefinite = append(indefinite, o)
		default:
			long = append(long, o)
		}
	}
	return indefinite, long
}

func (j judge) pause(name string, p PauseFacts) (o obstacle, found bool) {
	times := []int64{cmp.Or(p.Pauses.Since, p.Pause.At)}
	if p.Group == "" || p.Pauses.Since == 0 { // otherwise Since allows for when it had ready messages
		times = append(times, p.DueFrom)
	}
	for _, at := range times {
		if at <= j.Now+clockTolerance { // a later one is from a clock that was ahead
			o.since = max(o.since, at)
		}
	}
	held := counted(uint64(p.Ready), "ready message") + " since the clock went back"
	if o.since != 0 {
		if j.age(o.since) < j.maxWait {
			return o, false
		}
		held = fmt.Sprintf("%s for %s", counted(uint64(p.Ready), "ready message"), seconds(j.age(o.since)))
	}
	o.ofQueue = p.Group == ""
	subject := "the queue"
	resume := "holdfast resume " + name
	if p.Group != "" {
		subject = fmt.Sprintf("group %q", p.Group)
		resume += " --group " + shellWord(p.Group)
	}
	switch {
	case p.Paused:
		o.detail = fmt.Sprintf("%s is paused without an end, which has held %s", subject, held)
		o.remedy = "resume it: " + resume
	case p.Pause.tooLong() && p.Pause.end(j.Now) != 0:
		o.detail = fmt.Sprintf("%s is paused until %s, which has held %s", subject, timeText(p.Pause.Until), held)
		o.remedy = "if that end is a mistake, resume it: " + resume
	case p.Pauses.RenewedUntil != 0 && j.age(p.Pauses.RenewedUntil) < j.maxWait: // it may be between two pauses
		o.detail = fmt.Sprintf("%s is paused again and again without an ack, which has held %s, first %s", subject, held, p.First)
		o.remedy = fmt.Sprintf("correct what makes the handler pause, or cancel the message if it is the cause (holdfast cancel %s); then run: %s",
			messageOperands(name, p.First), resume)
	default:
		return o, false
	}
	return o, true
}

// holders returns the processing messages that hold up others. The ready
// messages of a group count only if all of its slots are in the list, because
// otherwise they are draining.
func (j judge) holders(name string, list []HolderFacts) (obstacles []obstacle) {
	idle := map[string]int64{}
	for _, h := range list {
		idle[h.Group]++
	}
	for _, h := range list {
		var waiting []string
		if h.ForKey > 0 {
			count := counted(h.ForKey, "message")
			if h.ForKey == maxCounted {
				count = "at least " + count
			}
			waiting = append(waiting, fmt.Sprintf("%s with key %q", count, h.Key))
		}
		if h.ForSlot > 0 && idle[h.Group] >= h.Slots {
			waiting = append(waiting, fmt.Sprintf("%s of group %q, which has no free slot", counted(uint64(h.ForSlot), "ready message"), h.Group))
		}
		if h.ForID {
			waiting = append(waiting, "a newer generation of its ID")
		}
		if waiting == nil {
			continue
		}
		obstacles = append(obstacles, obstacle{
			since: h.AdvancedAt,
			detail: fmt.Sprintf("%s has been processing without a new checkpoint or progress for %s, and holds up %s",
				h.ID, seconds(j.age(h.AdvancedAt)), strings.Join(waiting, " and ")),
			remedy: "see its attempt and receipt (holdfast show " + messageOperands(name, h.ID) + "); if it hangs, restart its worker " +
				"with a timeout (--attempt-timeout, Options.Timeout), or fail it so that the others run (holdfast fail RECEIPT --error hangs); if it is only slow, have it report progress",
		})
	}
	return obstacles
}

// messageOperands names a message in a command. An ID may look like a flag.
func messageOperands(name, id string) string {
	if strings.HasPrefix(id, "-") {
		return "-- " + name + " " + id
	}
	return name + " " + id
}

var plainWord = regexp.MustCompile(`^[\w@%+:,./-]+$`)

// shellWord quotes text for a POSIX shell, if it needs that.
func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
