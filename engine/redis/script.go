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
// files before it. The local names of the other files are private, because Lua
// allows only 200 at a time.
const (
	sharedFiles = `tx record index tables keys slot schedule lease enqueue claim settle checkpoint
		meta note failed reap remove outcome unique limit group list history`
	privateFiles = `cancel flow expire turn pause periodic clock status blocker facts
		retain finished check transfer salvage wake store_change store`
)

// script returns the state machine.
var script = sync.OnceValue(func() *conn.Script { return conn.NewLibrary(luaSource()) })

func luaSource() string {
	var b strings.Builder
	for name := range strings.FieldsSeq(sharedFiles) {
		b.WriteString(luaFile(name))
	}
	for name := range strings.FieldsSeq(privateFiles) {
		b.WriteString("do\n" + luaFile(name) + "end\n")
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
