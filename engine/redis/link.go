package redis

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"example.com/holdfast/engine/redis/internal/conn"
	"example.com/holdfast/queue"
)

// EVAL creates a script's functions anew on every run, which costs twice as much
// as the run itself. So where the library is not available, a call gets a script
// without the functions that it cannot reach, and that script defines the
// functions of the rare files only when it looks one of them up.

// commonEntries are the names in the Lua table calls that may share a linked script.
var commonEntries = []string{"apply", "update", "enqueueBatch", "claim", "EnqueueChange", "ClaimChange", "AckChange"}

var linked sync.Map // *conn.Script by entries, joined with spaces

// linkedScript returns a script that can run the given names in the table calls.
func linkedScript(entries ...string) *conn.Script {
	key := strings.Join(entries, " ")
	s, ok := linked.Load(key)
	if !ok {
		s, _ = linked.LoadOrStore(key, conn.NewProgram(link(entries)))
	}
	return s.(*conn.Script)
}

// scriptFor returns a script that can run the batch with EVAL. An unusual mix gets
// the whole script, so that the server does not keep one for every combination.
func scriptFor(batch []*request) *conn.Script {
	var entries []string
	for _, req := range batch {
		c := req.op.Call
		entries = append(entries, c.Name)
		switch c.Name {
		case "apply":
			entries = append(entries, changeName(*c.Args[0].(*queue.Change)))
		case "update":
			for _, change := range c.Args[0].([]queue.Change) {
				entries = append(entries, changeName(change))
			}
		}
	}
	slices.Sort(entries) // the names of changes come first
	entries = slices.Compact(entries)
	unusual := func(name string) bool { return !slices.Contains(commonEntries, name) }
	single := len(entries) == 1 || len(entries) == 2 && (entries[1] == "apply" || entries[1] == "update")
	if !single && slices.ContainsFunc(entries, unusual) {
		return script()
	}
	return linkedScript(entries...)
}

func changeName(c queue.Change) string { return reflect.TypeOf(c).Name() }

// A chunk is a top-level function, or one line of other code if name is empty.
type chunk struct {
	name  string // f, tx.f, calls.f or :method
	text  string
	words []string // names in the same form, comments and strings
}

// splitChunks splits Lua code. A function starts in the first column and ends with
// "end", on the same line or in the first column.
func splitChunks(source string) (all []chunk) {
	function := regexp.MustCompile(`^(?:local )?function (?:\w+(:))?([\w.]+)`)
	word := regexp.MustCompile(`--.*|'[^']*'|(?:\btx\.|\bcalls\.|:)?\w+`)
	inFunction := false
	for line := range strings.Lines(source) {
		if inFunction {
			inFunction = !strings.HasPrefix(line, "end")
		} else if m := function.FindStringSubmatch(line); m != nil {
			all = append(all, chunk{name: m[1] + m[2]})
			inFunction = !strings.HasSuffix(strings.TrimSpace(line), " end")
		} else {
			all = append(all, chunk{})
		}
		c := &all[len(all)-1]
		c.text += line
		c.words = append(c.words, word.FindAllString(line, -1)...)
	}
	return all
}

var chunks = sync.OnceValue(func() (parts [3][]chunk) {
	for i, source := range luaParts() {
		parts[i] = splitChunks(source)
	}
	return parts
})

// deferRare follows the function defineRare. It takes the names whose lookup runs
// that function, and its arguments. During a run, tx is the run's own table.
const deferRare = `do
  local names, arguments = {%s}, {%s}
  local deferred = {__index = function(t, name)
    if not names[name] then return nil end
    names = NONE
    defineRare(unpack(arguments))
    if t == Queue or t == calls then return t[name] end
    return tx[name]
  end}
  setmetatable(tx, deferred)
  setmetatable(Queue, deferred)
  setmetatable(calls, deferred)
end `

// link returns the program for entries. Its lines have the same numbers as those
// of the whole program.
func link(entries []string) string {
	parts := chunks()
	var roots []string
	for _, entry := range entries {
		roots = append(roots, "calls."+entry)
	}
	used := reachable(slices.Concat(parts[:]...), roots)
	usedEarly := reachable(slices.Concat(parts[0], parts[2]), roots)
	usedLate := map[string]bool{}
	names := map[string]bool{}
	for _, c := range parts[1] {
		if !used[c.name] {
			continue
		}
		for _, word := range c.words {
			usedLate[word] = true
		}
		if i := strings.IndexAny(c.name, ".:"); i >= 0 && usedEarly[c.name] {
			names[c.name[i+1:]+" = true"] = true
		}
	}
	// A Lua function may use only 60 local names from outside, so defineRare
	// receives the local functions as arguments.
	var locals []string
	for _, c := range parts[0] {
		if usedLate[c.name] && strings.HasPrefix(c.text, "local function") {
			locals = append(locals, c.name)
		}
	}
	arguments := strings.Join(locals, ", ")
	hook := fmt.Sprintf(deferRare, strings.Join(slices.Sorted(maps.Keys(names)), ", "), arguments)
	return joinUsed(parts[0], used) +
		"local function defineRare(" + arguments + ") " + joinUsed(parts[1], used) + "end " +
		strings.ReplaceAll(hook, "\n", " ") + joinUsed(parts[2], used)
}

// reachable returns the roots and all words that they or code outside functions
// mention, directly or through the functions in chunks.
func reachable(chunks []chunk, roots []string) map[string]bool {
	mentions := map[string][]string{}
	for _, c := range chunks {
		mentions[c.name] = append(mentions[c.name], c.words...)
	}
	used := map[string]bool{}
	for todo := append([]string{""}, roots...); len(todo) > 0; todo = todo[1:] {
		if name := todo[0]; !used[name] {
			used[name] = true
			todo = append(todo, mentions[name]...)
		}
	}
	return used
}

// joinUsed joins chunks, with empty lines in place of the unused ones.
func joinUsed(chunks []chunk, used map[string]bool) string {
	var b strings.Builder
	for _, c := range chunks {
		if used[c.name] {
			b.WriteString(c.text)
		} else {
			b.WriteString(strings.Repeat("\n", strings.Count(c.text, "\n")))
		}
	}
	return b.String()
}
