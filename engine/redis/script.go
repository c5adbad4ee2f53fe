package redis

import (
	"embed"
	"regexp"
	"strings"
	"sync"

	"example.com/holdfast/engine/redis/internal/conn"
	"example.com/holdfast/queue"
)

//go:embed lua/*.lua
var luaFiles embed.FS

// fileOrder lists the files. Each may use the local names of those before it. The
// files in brackets are the body of the function defineRest (see lua/tx.lua).
const fileOrder = `tx record index tables keys slot schedule lease enqueue claim settle checkpoint
	[ meta note failed reap remove outcome unique cancel flow expire limit group turn pause periodic clock status blocker facts list
	history retain finished check transfer ]
	store_change store`

// A Lua function may use only 60 of the local names outside it. So defineRest has
// its own for the standard functions.
var brackets = map[string]string{
	"[": "defineRest = function() defineRest = nil " +
		"local type, pairs, ipairs, min, max, find, sub = _G.type, _G.pairs, _G.ipairs, math.min, math.max, string.find, string.sub\n",
	"]": "end\n",
}

// everything stands for all entry points.
const everything = "*"

var scripts sync.Map // by entry points

// script returns the script for the calls and types of change that are named in
// entries, separated by spaces.
//
// The server creates a script's functions anew on every run, which costs more
// than a transition. So a script has only the functions that it can reach.
// FUNCTION LOAD would avoid that cost, but it changes the server for all users,
// needs more privileges and fails at maxmemory.
func script(entries string) *conn.Script {
	s, ok := scripts.Load(entries)
	if !ok {
		s, _ = scripts.LoadOrStore(entries, conn.NewScript(link(entries)))
	}
	return s.(*conn.Script)
}

// scriptFor returns one of a few scripts that can run the batch.
func scriptFor(batch []*request) *conn.Script {
	var produce, consume string
	for _, req := range batch {
		var changes []queue.Change
		switch c := req.op.Call; c.Name {
		case "apply":
			changes = append(changes, *c.Args[0].(*queue.Change))
		case "update":
			changes = c.Args[0].([]queue.Change)
		case "enqueueBatch":
			changes = append(changes, queue.EnqueueChange{})
		case "claim":
			changes = append(changes, queue.ClaimChange{})
		default:
			return script(everything)
		}
		for _, change := range changes {
			switch change.(type) {
			case queue.EnqueueChange:
				produce = " enqueueBatch EnqueueChange"
			case queue.ClaimChange, queue.AckChange:
				consume = " claim ClaimChange AckChange"
			default:
				return script(everything)
			}
		}
	}
	return script("apply update" + produce + consume)
}

// A chunk is a top-level function, or other code if name is empty.
type chunk struct {
	name, text string
	words      []string // names (f, tx.f, calls.f or :method), comments and strings
}

// chunks splits the files. A function starts in the first column and ends with
// "end", on the same line or in the first column.
var chunks = sync.OnceValue(func() (all []chunk) {
	function := regexp.MustCompile(`^(?:local )?function (?:\w+(:))?([\w.]+)`)
	word := regexp.MustCompile(`--.*|'[^']*'|(?:tx\.|calls\.|:)?\w+`)
	inFunction := false
	for file := range strings.FieldsSeq(fileOrder) {
		if code, ok := brackets[file]; ok {
			all = append(all, chunk{text: code})
			continue
		}
		text, err := luaFiles.ReadFile("lua/" + file + ".lua")
		if err != nil {
			panic(err)
		}
		for line := range strings.Lines(string(text)) {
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
	}
	return all
})

// link joins the files without the functions whose name no remaining code
// mentions. It keeps their lines, so that all scripts number lines alike.
func link(entries string) string {
	mentions := map[string][]string{}
	for _, c := range chunks() {
		mentions[c.name] = append(mentions[c.name], c.words...)
	}
	used := map[string]bool{}
	todo := []string{""}
	for entry := range strings.FieldsSeq(entries) {
		todo = append(todo, "calls."+entry)
	}
	for ; len(todo) > 0; todo = todo[1:] {
		if name := todo[0]; !used[name] {
			used[name] = true
			todo = append(todo, mentions[name]...)
		}
	}
	var b strings.Builder
	for _, c := range chunks() {
		if !used[c.name] && entries != everything {
			c.text = strings.Repeat("\n", strings.Count(c.text, "\n"))
		}
		b.WriteString(c.text)
	}
	return b.String()
}
