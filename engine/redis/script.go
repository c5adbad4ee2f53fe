package redis

import (
	"embed"
	"strings"
	"sync"

	"example.com/holdfast/engine/redis/internal/conn"
)

//go:embed lua/*.lua
var luaFiles embed.FS

// The files are joined in this order, after tx.lua. Each may use the local names of
// the shared files before it. Lua allows only 200 local names in a function, so each
// private file has a function of its own. The entry point, store.lua, comes last.
//
// Plain enqueues, claims and acks do not need the rare files (see link.go). The
// other files must not use their local names.
const (
	sharedFiles      = `record index tables keys slot schedule lease enqueue claim settle checkpoint`
	rareSharedFiles  = `meta note failed reap remove outcome unique limit group list history`
	rarePrivateFiles = `cancel flow expire turn pause periodic clock status blocker facts stuck
		retain finished migrate check transfer salvage`
	privateFiles = `wake store_change`
)

// script returns the state machine.
var script = sync.OnceValue(func() *conn.Script { return conn.NewLibrary(luaSource()) })

func luaSource() string {
	parts := luaParts()
	return strings.Join(parts[:], "")
}

// luaParts returns the code before the rare files, those files, and the rest.
func luaParts() [3]string {
	const begin, end = "do (function()\n", "end)() end\n"
	return [3]string{
		// The function after tx.lua makes EVAL faster: Lua searches for each local name
		// that a new function uses, unless the name is from a function further out.
		luaFile("tx") + "return (function()\n" + joinFiles(sharedFiles, "", ""),
		joinFiles(rareSharedFiles, "", "") + joinFiles(rarePrivateFiles, begin, end),
		joinFiles(privateFiles, begin, end) + luaFile("store") + "end)()\n",
	}
}

func joinFiles(names, before, after string) string {
	var b strings.Builder
	for name := range strings.FieldsSeq(names) {
		b.WriteString(before + luaFile(name) + after)
	}
	return b.String()
}

func luaFile(name string) string {
	text, err := luaFiles.ReadFile("lua/" + name + ".lua")
	if err != nil {
		panic(err)
	}
	return string(text)
}
