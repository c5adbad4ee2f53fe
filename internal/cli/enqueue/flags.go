//go:build unix

package enqueue

import (
	"cmp"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/flagval"
	"example.com/holdfast/queue"
)

// messageFlags holds the flags that describe a message.
type messageFlags struct {
	queue.Message
	headers                   []string
	file, ifExists, delay, at string
}

// addTemplate adds the flags that also apply to a periodic message.
func (f *messageFlags) addTemplate(flags *pflag.FlagSet) {
	flags.StringVar(&f.ID, "id", "", "the message's ID (default: a generated one)")
	flags.StringVar(&f.file, "file", "", "read the payload from this file; - is stdin")
	flags.StringVar(&f.Key, "key", "", "deliver in order, and one at a time, with the others of this key")
	flags.IntVar(&f.Priority, "priority", 0, "from 0 to 1000; higher ones are claimed first")
	flags.DurationVar(&f.Retention, "retention", 0, "how long to keep the outcome after it has ended (default: as set for the queue)")
	flags.StringVar(&f.Kind, "kind", "", "the kind of message, which selects a handler")
	flags.StringArrayVar(&f.headers, "header", nil, "a header as `NAME=VALUE`; may be repeated")
}

func (f *messageFlags) addAll(flags *pflag.FlagSet) {
	f.addTemplate(flags)
	flags.StringVar(&f.ifExists, "if-exists", "refuse", "what to do when the ID is live or the unique key is held: refuse, keep or replace")
	flags.StringVar(&f.delay, "delay", "", "how long until it is due, such as 10m")
	flags.StringVar(&f.at, "at", "", "the time from which it is due, such as 2026-01-31T08:00:00Z")
	flags.StringVar(&f.Unique, "unique", "", "a unique key: any text, held while the message is live and for --unique-for after its ack")
	flags.DurationVar(&f.UniqueFor, "unique-for", 0, "how long the unique key is held after the ack (default 24h)")
}

// parse completes f.Message, except for its payload. It does not call Check.
func (f *messageFlags) parse(flags *pflag.FlagSet) (err error) {
	if err := flagval.NotEmpty(flags, "id", "key", "kind", "unique", "if-exists"); err != nil {
		return err
	}
	if f.IfExists, err = queue.ParseIfExists(cmp.Or(f.ifExists, "refuse")); err != nil {
		return clierr.Usagef("--if-exists: %v", err)
	}
	if f.headers != nil {
		f.Headers = map[string]string{}
	}
	for _, header := range f.headers {
		name, value, ok := strings.Cut(header, "=")
		if _, repeated := f.Headers[name]; !ok || repeated {
			return clierr.Usagef("--header %q: want NAME=VALUE, and each name only once", name)
		}
		f.Headers[name] = value
	}
	switch set := flags.Changed; {
	case set("unique-for") && f.UniqueFor <= 0:
		return clierr.Usagef("--unique-for %s: want at least 1ms", f.UniqueFor)
	case set("delay") && set("at"):
		return clierr.Usagef("give --delay or --at, not both")
	case set("delay"):
		f.Delay, err = flagval.ParseDelay(f.delay)
	case set("at"):
		if f.NotBefore, err = time.Parse(time.RFC3339, f.at); err != nil {
			return clierr.Usagef("--at %q: want a time such as 2026-01-31T08:00:00Z or 2026-01-31T08:00:00+01:00", f.at)
		}
	}
	return err
}
