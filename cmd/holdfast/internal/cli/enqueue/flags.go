//go:build unix

package enqueue

import (
	"cmp"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/queue"
)

// messageFlags holds the flags that describe a message.
type messageFlags struct {
	queue.Message
	headers                   []string
	file, ifExists, delay, at string
	ttl, notAfter             string
	uniqueForever             bool
}

// addTemplate adds the flags that also apply to a periodic message.
func (f *messageFlags) addTemplate(flags *pflag.FlagSet) {
	flags.StringVar(&f.ID, "id", "", "message `ID` (default: generated)")
	flags.StringVar(&f.file, "file", "", "read the input from `FILE`, or - for stdin")
	flags.StringVar(&f.Key, "key", "", "deliver messages with this `KEY` in order, one at a time")
	flags.StringVar(&f.Group, "group", "", "put the message in this `GROUP`, such as a tenant; groups take turns")
	flags.IntVar(&f.Priority, "priority", 0, "priority `N` from 0 to 1000; higher is claimed first")
	flags.DurationVar(&f.Retention, "retention", 0, "keep the outcome for this long (default: the queue's retention)")
	flags.StringVar(&f.ttl, "ttl", "", "expire it unless it starts within this `DURATION`")
	flags.StringVar(&f.Kind, "kind", "", "message `KIND`, used to choose a handler")
	flags.StringArrayVar(&f.headers, "header", nil, "a header as `NAME=VALUE`; may be repeated")
}

func (f *messageFlags) addAll(flags *pflag.FlagSet) {
	f.addTemplate(flags)
	flags.StringVar(&f.ifExists, "if-exists", "refuse", "`ACTION` for a duplicate ID or unique key: refuse, keep or replace")
	flags.StringVar(&f.delay, "delay", "", "deliver after this `DURATION`, such as 10m or 2d")
	flags.StringVar(&f.at, "at", "", "deliver at this `TIME`, such as 2030-01-31T08:00:00Z")
	flags.StringVar(&f.notAfter, "not-after", "", "expire it unless it starts before this `TIME`")
	flags.StringVar(&f.Unique, "unique", "", "treat other messages with this unique `KEY` as duplicates")
	flags.DurationVar(&f.UniqueFor, "unique-for", 0, "remember the unique key this long after completion; 0: not at all (default 24h)")
	flags.BoolVar(&f.uniqueForever, "unique-forever", false, "remember the unique key for good, also while the message is failed")
}

// parse completes f.Message, except for its payload. It does not call Check.
func (f *messageFlags) parse(flags *pflag.FlagSet) (err error) {
	if err := session.NotEmpty(flags, "id", "key", "group", "kind", "unique", "if-exists"); err != nil {
		return err
	}
	f.IfExists, err = queue.ParseIfExists(cmp.Or(f.ifExists, "refuse"))
	if err != nil {
		return clierr.Usagef("--if-exists: %v", err)
	}
	if f.headers != nil {
		f.Headers = map[string]string{}
	}
	for _, header := range f.headers {
		name, value, ok := strings.Cut(header, "=")
		if _, repeated := f.Headers[name]; !ok || repeated {
			return clierr.Usagef("--header %q: must be NAME=VALUE, with a different name each time", name)
		}
		f.Headers[name] = value
	}
	if f.UniqueFor < 0 {
		return clierr.Usagef("--unique-for %s: must not be negative", f.UniqueFor)
	}
	if flags.Changed("unique-for") && f.UniqueFor == 0 {
		f.UniqueFor = queue.UniqueWhileLive
	}
	if f.uniqueForever {
		if flags.Changed("unique-for") {
			return clierr.Usagef("give --unique-for or --unique-forever, not both")
		}
		f.UniqueFor = queue.UniqueForever
	}
	if flags.Changed("ttl") {
		f.TTL, err = session.ParseLength("--ttl", f.ttl)
		if err != nil {
			return err
		}
	}
	if flags.Changed("not-after") {
		f.NotAfter, err = parseTime("--not-after", f.notAfter)
		if err != nil {
			return err
		}
	}
	switch set := flags.Changed; {
	case set("delay") && set("at"):
		return clierr.Usagef("give --delay or --at, not both")
	case set("delay"):
		f.Delay, err = session.ParseDelay(f.delay)
	case set("at"):
		f.NotBefore, err = parseTime("--at", f.at)
	}
	return err
}

func parseTime(flag, text string) (time.Time, error) {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return t, clierr.Usagef("%s %q: must be a time such as 2026-01-31T08:00:00Z or 2026-01-31T08:00:00+01:00", flag, text)
	}
	return t, nil
}
