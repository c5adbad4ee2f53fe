package redis

import (
	"embed"
	"strings"
	"sync"

	"example.com/holdfast/engine/redis/internal/conn"
)

//go:embed lua/*.lua
var luaFiles embed.FS

// The files are joined in this order. Each may use the local names of the shared
// files before it. Lua allows only 200 local names in a function, so each private
// file has a function of its own. The entry point, store.lua, comes last.
const (
	sharedFiles = `tx record index tables keys slot schedule lease enqueue claim settle checkpoint
		meta note failed reap remove outcome unique limit group list history`
	privateFiles = `cancel flow expire turn pause periodic clock status blocker facts
		retain finished check transfer salvage wake store_change`
)

// script returns the state machine.
var script = sync.OnceValue(func() *conn.Script { return conn.NewLibrary(luaSource()) })

func luaSource() string {
	var b strings.Builder
	for name := range strings.FieldsSeq(sharedFiles) {
		b.WriteString(luaFile(name))
	}
	for name := range strings.FieldsSeq(privateFiles) {
		b.WriteString("do (function()\n" + luaFile(name) + "end)() end\n")
	}
	return b.String() + luaFile("store")
}

func luaFile(name string) string {
	text, err := luaFiles.ReadFile("lua/" + name + ".lua")
	if err != nil {
		panic(err)
	}
	return string(text)
}
