// Package cron finds the times that match a cron expression in a time zone. A
// library parses the expression; this package handles clock changes.
package cron

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // every worker must know the zone, also in an empty container

	gocron "github.com/netresearch/go-cron"

	"example.com/holdfast/queue"
)

// Schedule is a parsed expression and its zone.
type Schedule struct {
	spec *gocron.SpecSchedule
	zone *time.Location
}

const (
	maxExpression = 256
	searchYears   = 9 // February 29 can be eight years away
)

// zoneName excludes names that only some machines know, such as "posix/UTC".
var zoneName = regexp.MustCompile(`^[A-Z][\w+-]*(/[A-Z][\w+-]*)*$`)

// Parse returns a *queue.FieldError for Cron or Zone if either is invalid.
func Parse(expression, zone string) (Schedule, error) {
	invalid := func(field, format string, args ...any) (Schedule, error) {
		return Schedule{}, &queue.FieldError{Field: field, Reason: fmt.Sprintf(format, args...), Err: queue.ErrInvalid}
	}
	location, err := time.LoadLocation(zone)
	if err != nil || zone == "Local" || !zoneName.MatchString(zone) {
		return invalid("Zone", "%.64q must name a time zone, such as UTC or Europe/Oslo", zone)
	}
	if len(expression) > maxExpression || strings.Contains(expression, "TZ=") {
		return invalid("Cron", "must have at most %d bytes and no time zone", maxExpression)
	}
	const fields = gocron.Minute | gocron.Hour | gocron.Dom | gocron.Month | gocron.Dow
	parsed, err := gocron.MustNewParser(fields | gocron.Descriptor | gocron.DowOrDom | gocron.DomL).WithMaxSearchYears(searchYears).Parse(expression)
	if err != nil {
		return invalid("Cron", "%q is not MINUTE HOUR DAY MONTH WEEKDAY: %v", expression, err)
	}
	spec, ok := parsed.(*gocron.SpecSchedule)
	if !ok {
		return invalid("Cron", "%q is not a calendar schedule; set Every for an interval", expression)
	}
	if err := checkRanges(expression); err != nil {
		return invalid("Cron", "%q is not MINUTE HOUR DAY MONTH WEEKDAY: %v", expression, err)
	}
	if spec.Next(time.Unix(0, 0).UTC()).IsZero() {
		return invalid("Cron", "%q matches no date; check the day and month", expression)
	}
	return Schedule{spec, location}, nil
}

// limits lists the fields of an expression. Sunday is 0 or 7.
var limits = []struct {
	name        string
	least, most int
}{{"minute", 0, 59}, {"hour", 0, 23}, {"day", 1, 31}, {"month", 1, 12}, {"weekday", 0, 7}}

// checkRanges checks the numbers of an expression that the library has accepted.
// It lets a range such as 25/2 or 25-3 wrap around, and ignores the end of *-70.
func checkRanges(expression string) error {
	for i, field := range strings.Fields(expression) {
		limit := limits[i]
		for item := range strings.SplitSeq(field, ",") {
			span, _, _ := strings.Cut(item, "/")
			first, last, isRange := strings.Cut(span, "-")
			if item == "" || isRange && (first == "*" || first == "?") {
				return fmt.Errorf("the %s %q is malformed", limit.name, field)
			}
			for _, text := range []string{first, last} {
				if n, err := strconv.Atoi(text); err == nil && (n < limit.least || n > limit.most) {
					return fmt.Errorf("the %s is %d, must be from %d to %d", limit.name, n, limit.least, limit.most)
				}
			}
		}
	}
	return nil
}

// Next returns the first tick after t, or the zero time if there is none.
// queue.Periodic describes what happens when the clocks change.
func (s Schedule) Next(t time.Time) time.Time {
	const allHours = 1<<24 - 1
	hourly := s.spec.Hour&allHours == allHours

	// Search each period with a constant UTC offset as if it were UTC.
	for period := t.In(s.zone); ; {
		start, end := period.ZoneBounds()
		if !end.IsZero() && !end.After(period) { // ZoneBounds ends a leap year a day early
			end = period.Add(24 * time.Hour)
		}
		next := s.spec.Next(t.UTC().Add(offset(period)))
		if next.IsZero() {
			return next
		}
		next = next.Add(-offset(period))
		repeatedUntil := start.Add(offset(start.Add(-time.Second)) - offset(period))
		switch {
		case !hourly && next.Before(repeatedUntil):
			t = next
		case end.IsZero() || next.Before(end):
			return next
		case !hourly && next.Before(end.Add(offset(end)-offset(period))): // skipped
			return end
		default:
			period = end
			t = end.Add(-time.Second)
		}
	}
}

func offset(t time.Time) time.Duration {
	_, seconds := t.Zone()
	return time.Duration(seconds) * time.Second
}
