//go:build unix

package cli

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/inspect"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

// completionLockTimeout is how long completion waits for the lock before it
// reads without it.
const completionLockTimeout = 50 * time.Millisecond

// maxCompletions bounds how many names are offered.
const maxCompletions = 200

// A completionInput is the command line being completed.
type completionInput struct {
	args      []string // the preceding operands
	word      string   // the partial word
	namespace *string  // the value of --namespace, if given
}

// A nameSource looks up the names that begin with a word.
type nameSource func(ctx context.Context, s session.Store, t completionInput) ([]string, error)

// An operandSpec describes how to complete a command's operands.
type operandSpec struct {
	sources  []nameSource // one per operand
	variadic bool         // the last operand can repeat
}

// operandSpecs is keyed by command path.
var operandSpecs = map[string]operandSpec{
	"enqueue": {sources: []nameSource{queueNames}}, "claim": {sources: []nameSource{queueNames}}, "peek": {sources: []nameSource{queueNames}},
	"ls": {sources: []nameSource{queueNames}}, "clear": {sources: []nameSource{queueNames}}, "cursor": {sources: []nameSource{queueNames}},
	"delete-queue": {sources: []nameSource{queueNames}}, "work": {sources: []nameSource{queueNames}},
	"show": {sources: []nameSource{queueNames, idsIn("")}}, "load": {sources: []nameSource{queueNames, liveIDs}},
	"outcome": {sources: []nameSource{queueNames, liveIDs}}, "children": {sources: []nameSource{queueNames, liveIDs}},
	"forget": {sources: []nameSource{queueNames}}, "free-unique": {sources: []nameSource{queueNames}},
	"cancel": {[]nameSource{queueNames, liveIDs}, true}, "run-now": {[]nameSource{queueNames, liveIDs}, true},
	"periodic run": {sources: []nameSource{queueNames}},
	"periodic set": {sources: []nameSource{queueNames}}, "periodic delete": {sources: []nameSource{queueNames}}, "periodic ls": {[]nameSource{queueNames}, true},
	"pause": {[]nameSource{queueNames}, true}, "resume": {[]nameSource{queueNames}, true}, "wait": {[]nameSource{queueNames}, true},
	"status": {[]nameSource{queueNames}, true}, "health": {[]nameSource{queueNames}, true}, "reap": {[]nameSource{queueNames}, true},
	"failures": {sources: []nameSource{queueNames}},
	"groups":   {sources: []nameSource{queueNames}},
	"purge":    {[]nameSource{queueNames, idsIn(queue.Failed)}, true}, "reprocess": {[]nameSource{queueNames, idsIn(queue.Failed)}, true},
}

// flagNames lists flags that are completed from the store. flagValues lists
// flags with fixed values.
var (
	flagNames  = map[string]nameSource{"queue": queueNames, "namespace": namespaces, "failed-name": failedNames}
	flagValues = map[string][]string{
		"state":         {"live", "pending", "ready", "scheduled", "blocked", "processing", "finished", "completed", "failed", "cancelled", "expired"},
		"on-dead-owner": {"stop", "recover"},
		"if-exists":     {"refuse", "keep", "replace"},
	}
)

// completeNames registers completions for all subcommands of cmd.
func completeNames(sess *session.Session, cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		if o, ok := operandSpecs[commandName(c)]; ok {
			c.ValidArgsFunction = complete(sess, o)
		}
		for flag, from := range flagNames {
			if c.Flags().Lookup(flag) != nil {
				must(c.RegisterFlagCompletionFunc(flag, complete(sess, operandSpec{[]nameSource{from}, true})))
			}
		}
		for flag, words := range flagValues {
			if c.Flags().Lookup(flag) != nil {
				must(c.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)))
			}
		}
		completeNames(sess, c)
	}
}

// commandName returns a command's path without the program name.
func commandName(c *cobra.Command) string {
	_, name, _ := strings.Cut(c.CommandPath(), " ")
	return name
}

// must panics on an error that only a bug can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

// complete returns a function that reads names from the store. It ignores
// errors, because printing one would garble the line being typed.
func complete(sess *session.Session, o operandSpec) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		const done = cobra.ShellCompDirectiveNoFileComp
		at := min(len(args), len(o.sources)-1)
		if len(args) >= len(o.sources) && !o.variadic || sess.Locate() != nil {
			return nil, done
		}
		t := completionInput{args: args, word: word}
		if flag := cmd.Flags().Lookup("namespace"); flag != nil && flag.Changed {
			t.namespace = new(flag.Value.String())
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), sess.CompletionTimeout)
		defer cancel()
		var names []string
		err := sess.ReadWithin(ctx, completionLockTimeout, func(s session.Store) (err error) {
			names, err = o.sources[at](ctx, s, t)
			return err
		})
		if err != nil {
			return nil, done
		}
		names = slices.DeleteFunc(names, func(name string) bool {
			return !strings.HasPrefix(name, word) || slices.Contains(args, name)
		})
		slices.Sort(names)
		names = slices.Compact(names)
		return names[:min(len(names), maxCompletions)], done
	}
}

func queueNames(ctx context.Context, s session.Store, _ completionInput) ([]string, error) {
	st, err := s.Status(ctx, queue.StatusOptions{})
	return slices.Collect(maps.Keys(st.Queues)), err
}

func namespaces(ctx context.Context, s session.Store, _ completionInput) ([]string, error) {
	st, err := s.Status(ctx, queue.StatusOptions{})
	var names []string
	for _, q := range st.Queues {
		if q.FailedNamespace != "" {
			names = append(names, q.FailedNamespace)
		}
	}
	return names, err
}

var liveIDs = idsIn(queue.Live)

// idsIn completes the IDs of the messages that a ListOptions.State selects.
func idsIn(state queue.State) nameSource {
	return func(ctx context.Context, s session.Store, t completionInput) ([]string, error) {
		if rules.CheckQueue(t.args[0]) != nil {
			return nil, nil
		}
		return namesWithPrefix(t.word, func(e queue.Entry) string { return e.ID }, func(o queue.ListOptions) (queue.Page, error) {
			o.State = state
			return s.List(ctx, t.args[0], o)
		})
	}
}

func failedNames(ctx context.Context, s session.Store, t completionInput) ([]string, error) {
	return namesWithPrefix(t.word, func(e queue.Entry) string { return e.FailedName }, func(o queue.ListOptions) (queue.Page, error) {
		o.State = queue.Failed
		o.Namespace = t.namespace
		return s.List(ctx, "", o)
	})
}

// namesWithPrefix reads pages until it has maxCompletions names that start with
// word, or the listing ends.
func namesWithPrefix(word string, name func(queue.Entry) string, get func(queue.ListOptions) (queue.Page, error)) ([]string, error) {
	var names []string
	o := queue.ListOptions{Limit: inspect.PageSize}
	for {
		p, err := get(o)
		if err != nil {
			return nil, err
		}
		for _, e := range p.Entries {
			if n := name(e); strings.HasPrefix(n, word) {
				names = append(names, n)
			}
		}
		if p.Next == "" || len(names) >= maxCompletions {
			return names, nil
		}
		o.After = p.Next
	}
}
