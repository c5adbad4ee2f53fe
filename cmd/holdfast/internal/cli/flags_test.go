//go:build unix

package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// glossary has every flag that several commands share or that has a short form.
// Before you give a command one of these flags, check that the meaning fits.
var glossary = map[string]struct {
	short   string
	values  string // the names for its value in the help; empty for a switch
	meaning string
	instead string // other names for that meaning, which no flag may have
}{
	"all":           {"", "", "select every failed message", ""},
	"after":         {"", "CURSOR", "continue a listing", "cursor"},
	"all-stopped":   {"", "", "confirm that no other program uses the source or store", "stopped i-have-stopped-old-programs"},
	"collect-every": {"", "DURATION", "free disk space at this interval", ""},
	"concurrency":   {"c", "N", "do this many things at once", "workers parallel jobs"},
	"damaged":       {"", "", "select messages with a damaged payload", ""},
	"delay":         {"", "DURATION", "the message is due after this long", "in"},
	"dry-run":       {"", "", "report without changing anything", "check"},
	"error":         {"", "TEXT", "the error to record", "reason"},
	"failed-name":   {"", "NAME", "select failed messages by their failed name", ""},
	"file":          {"", "FILE", "read the input from a file", "input"},
	"from":          {"", "URL DIR", "the source", "source"},
	"generation":    {"", "GENERATION", "select one generation of an ID", ""},
	"group":         {"", "GROUP", "the message's group, such as a tenant", "tenant"},
	"header":        {"", "NAME=VALUE", "a header of the message", ""},
	"id":            {"", "ID", "the message's ID", "message"},
	"interval":      {"", "DURATION", "the time between refreshes", "refresh"},
	"key":           {"", "KEY", "the message's ordering key", ""},
	"kind":          {"", "KIND", "the message's kind", "type"},
	"label":         {"", "NAME", "the worker's name", "worker"},
	"lease":         {"", "DURATION", "the length of a lease", ""},
	"limit":         {"n", "N", "handle at most this many messages", "number count max"},
	"match":         {"", "TEXT", "select messages by text", "grep search"},
	"max-expiries":  {"", "N", "fail a message after this many expired leases", ""},
	"max-failures":  {"", "N", "fail a message after this many failed attempts", "retries max-attempts"},
	"max-wait":      {"", "DURATION", "report due work that has waited this long", ""},
	"namespace":     {"", "NAMESPACE", "a failed namespace", ""},
	"pattern":       {"", "ID", "select failures with the same error pattern", ""},
	"payload":       {"", "", "print only the payload", "raw"},
	"priority":      {"", "N", "the message's priority", ""},
	"queue":         {"", "QUEUE", "the queue to act on", ""},
	"result":        {"", "JSON", "the result to store", ""},
	"result-only":   {"", "", "print only results", "results"},
	"retention":     {"", "DURATION", "keep the finished message for this long", ""},
	"since":         {"", "TIME", "select messages that ended at or after this time", ""},
	"skip-damaged":  {"", "", "leave out messages with a damaged payload", ""},
	"timeout":       {"", "DURATION", "stop waiting after this long", "deadline"},
	"to":            {"", "URL", "the destination", "destination"},
	"token-file":    {"", "FILE", "the server's access token", ""},
	"ttl":           {"", "DURATION", "expire the message unless it starts within this time", ""},
	"unix":          {"", "PATH", "the server's Unix socket", "socket"},
	"until":         {"", "TIME", "select messages that ended before this time", "before"},
	"verbose":       {"v", "", "print more detail", ""},
	"wait":          {"", "", "wait for the message to finish", ""},
	"yes":           {"", "", "do not ask before deleting", "force"},
}

func TestFlagsHaveOneMeaning(t *testing.T) {
	users := map[string][]string{}
	for _, c := range visibleCommands() {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			users[f.Name] = append(users[f.Name], commandName(c))
			value, _ := pflag.UnquoteUsage(f)
			entry, known := glossary[f.Name]
			if f.Shorthand != entry.short || known && !slices.Contains(strings.Split(entry.values, " "), value) {
				t.Errorf("%s --%s has the short form %q and the value %q; the glossary has %+v", c.CommandPath(), f.Name, f.Shorthand, value, entry)
			}
		})
	}
	for name, commands := range users {
		if _, known := glossary[name]; !known && len(commands) > 1 {
			t.Errorf("%q share --%s; add it to the glossary if it has one meaning, or else rename it", commands, name)
		}
	}
	shortForms := map[string]string{}
	for name, entry := range glossary {
		if other := shortForms[entry.short]; other != "" && entry.short != "" {
			t.Errorf("-%s stands for both --%s and --%s", entry.short, name, other)
		}
		shortForms[entry.short] = name
		for other := range strings.FieldsSeq(entry.instead) {
			if commands := users[other]; commands != nil {
				t.Errorf("%q have --%s; the flag for %q is --%s", commands, other, entry.meaning, name)
			}
		}
	}
}
