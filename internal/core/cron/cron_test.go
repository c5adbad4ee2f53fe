package cron

import (
	"errors"
	"strings"
	"testing"
	"time"

	"example.com/holdfast/queue"
)

// oracle finds the ticks of four days by reading the wall clock every minute.
// Unless the schedule is hourly, it fires when the clock first reaches or passes
// a matching time.
func oracle(from time.Time, hourly bool, matches func(wall time.Time) bool) (ticks []time.Time) {
	wall := func(t time.Time) time.Time {
		return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), 0, 0, time.UTC)
	}
	reached := wall(from)
	for i := range 4 * 24 * 60 {
		now, fires := from.Add(time.Duration(i+1)*time.Minute), false
		shown := wall(now)
		if hourly {
			reached = shown.Add(-time.Minute)
		}
		for reached.Before(shown) {
			reached = reached.Add(time.Minute)
			fires = fires || matches(reached)
		}
		if fires {
			ticks = append(ticks, now)
		}
	}
	return ticks
}

func daily(hour, minute int) func(time.Time) bool {
	return func(t time.Time) bool { return t.Hour() == hour && t.Minute() == minute }
}

func parse(t *testing.T, expression, zone string) Schedule {
	t.Helper()
	s, err := Parse(expression, zone)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestNextMatchesOracle(t *testing.T) {
	expressions := map[string]func(time.Time) bool{
		"30 2 * * *": daily(2, 30), "30 1 * * *": daily(1, 30), "0 2 * * *": daily(2, 0), "0 3 * * *": daily(3, 0),
		"@daily": daily(0, 0), "59 23 * * *": daily(23, 59),
		"15 * * * *":       func(t time.Time) bool { return t.Minute() == 15 },
		"*/20 * * * *":     func(t time.Time) bool { return t.Minute()%20 == 0 },
		"0 * * * 0,2":      func(t time.Time) bool { return t.Minute() == 0 && (t.Weekday() == 0 || t.Weekday() == 2) },
		"*/15 0-2 * * *":   func(t time.Time) bool { return t.Minute()%15 == 0 && t.Hour() <= 2 },
		"10 2 29,30 * SUN": func(t time.Time) bool { return daily(2, 10)(t) && (t.Day() == 29 || t.Day() == 30 || t.Weekday() == 0) },
	}
	for zone, days := range map[string]string{
		// Zone files give years after 2037 by a rule. 2040 is a leap year.
		"America/New_York":    "2024-03-10 2024-11-03 2040-02-29 2040-03-11 2040-11-04 2040-12-31 2041-12-31",
		"Europe/Berlin":       "2024-03-31 2024-10-27 2024-12-31 2100-03-28 2100-10-31",
		"Australia/Lord_Howe": "2024-04-07 2024-10-06 2040-12-31", // by half an hour
		"America/Santiago":    "2024-04-07 2024-09-08",            // at midnight
		"Pacific/Apia":        "2011-12-30",                       // skipped entirely
		"UTC":                 "2024-02-29",
	} {
		for day := range strings.FieldsSeq(days) {
			middle, _ := time.Parse(time.DateOnly, day)
			for expression, matches := range expressions {
				s := parse(t, expression, zone)
				from := middle.Add(-48 * time.Hour).In(s.zone)
				_, hours, _ := strings.Cut(expression, " ")
				ticks := oracle(from, strings.HasPrefix(hours, "* "), matches)
				if len(ticks) == 0 {
					t.Errorf("%q has no tick around %s", expression, day)
				}
				for _, want := range ticks {
					starts := []time.Time{want.Add(-time.Millisecond)}
					for ; from.Before(want); from = from.Add(29 * time.Minute) {
						starts = append(starts, from)
					}
					for _, start := range starts {
						if got := s.Next(start); !got.Equal(want) {
							t.Fatalf("%q in %s after %v: got %v, want %v", expression, zone, start, got.In(s.zone), want)
						}
					}
					from = want
				}
			}
		}
	}
}

func TestFebruary29(t *testing.T) {
	s := parse(t, "0 0 29 2 *", "Europe/Berlin")
	for from, year := range map[int]int{2024: 2028, 2040: 2044, 2096: 2104} {
		got, want := s.Next(time.Date(from, 2, 29, 0, 0, 0, 0, s.zone)), time.Date(year, 2, 29, 0, 0, 0, 0, s.zone)
		if !got.Equal(want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func TestLastDayOfMonth(t *testing.T) {
	for expression, want := range map[string]string{
		"0 9 L * *":    "01-31 02-29 03-31 04-30",
		"0 9 15,L * *": "01-15 01-31 02-15 02-29",
		"0 9 L-1 * *":  "01-30 02-28 03-30 04-29",
		"0 9 L 2 *":    "02-29 02-28 02-28 02-28",
	} {
		s := parse(t, expression, "Europe/Berlin")
		var got []string
		for at := time.Date(2028, 1, 1, 0, 0, 0, 0, s.zone); len(got) < 4; {
			at = s.Next(at)
			got = append(got, at.In(s.zone).Format("01-02"))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q: got %v, want %s", expression, got, want)
		}
	}
}

func TestParseNamesTheInvalidField(t *testing.T) {
	refused := func(field, expression, zone string) {
		_, err := Parse(expression, zone)
		if e, ok := errors.AsType[*queue.FieldError](err); !ok || e.Field != field {
			t.Errorf("%q in %q: got %v, want an error for %s", expression, zone, err, field)
		}
	}
	for _, expression := range []string{
		"", "0 0 30 2 *", "0 0 31 4,6 *", "* * * *", "* * * * * *", "60 * * * *", "*/0 * * * *", ", * * * *", "* , * * *",
		"0 25/2 * * *", "60/5 * * * *", "0 25-3 * * *", "0 0 32/2 * *", "0 0 1 13/2 *", "0 0 * * 8/2", "0 0 * * 9-1", "0 0 5-0 * *",
		"*-70 * * * *", "1,,2 * * * *", "0 0 L-31 * *", "0 0 LW * *", "0 L * * *",
		"@every 1h", "@reboot", "@manual", "TZ=UTC * * * * *", "CRON_TZ=UTC @daily", strings.Repeat("1,", 200) + "1 * * * *",
	} {
		refused("Cron", expression, "UTC")
	}
	for _, zone := range []string{"", "Local", "localtime", "./localtime", "Europe", "Europe/Nowhere", "../UTC", "+01:00", "Europe//Oslo", "right/UTC", "posix/UTC", "posixrules"} {
		refused("Zone", "@daily", zone)
	}
}

// An accepted expression always has a next tick, wherever the search starts.
func FuzzNext(f *testing.F) {
	zones := []string{"UTC", "America/New_York", "Australia/Lord_Howe", "America/Santiago", "Pacific/Apia", "Africa/Casablanca"}
	for i, expression := range []string{"@weekly", "30 2 * * *", "*/7 1-3 1,15 jan-oct 7", "0 0 29 2 *", "5 * 30 12 ?", "0 0 L * *"} {
		f.Add(expression, uint8(i), uint32(1e9)*uint32(i))
	}
	f.Fuzz(func(t *testing.T, expression string, zone uint8, seconds uint32) {
		s, err := Parse(expression, zones[int(zone)%len(zones)])
		if err != nil {
			return
		}
		from := time.Unix(int64(seconds), 0)
		next := s.Next(from)
		if !next.After(from) || !s.Next(next.Add(-time.Millisecond)).Equal(next) || !s.Next(from.Add(next.Sub(from)/2)).Equal(next) {
			t.Errorf("the tick after %v is %v, but not from every time in between", from, next)
		}
	})
}
