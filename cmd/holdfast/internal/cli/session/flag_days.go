//go:build unix

package session

import (
	"errors"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

var leadingDays = regexp.MustCompile(`^([\d.]+)d(\d.*)?$`)

// ParseDuration is like time.ParseDuration, but also accepts a leading number
// of 24-hour days, as in 7d or 1d12h.
func ParseDuration(s string) (time.Duration, error) {
	if m := leadingDays.FindStringSubmatch(s); m != nil {
		s = strings.Repeat(m[1]+"h", 24) + m[2] // package time adds the parts and detects overflow
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		return 0, errors.New("must be a duration such as 90s, 5m or 7d")
	}
	return d, nil
}

// AcceptDays makes f use ParseDuration, if it is a duration flag.
func AcceptDays(f *pflag.Flag) {
	if f.Value.Type() != "duration" {
		return
	}
	f.Value = daysValue{f.Value}
	if f.DefValue == "0s" {
		f.DefValue = "0" // keeps it out of the help
	}
}

type daysValue struct{ pflag.Value }

func (v daysValue) Type() string { return "DURATION" }

func (v daysValue) Set(s string) error {
	d, err := ParseDuration(s)
	if err != nil {
		return err
	}
	return v.Value.Set(d.String())
}
