package redis

import (
	"embed"
	"strings"
	"sync"

	"example.com/holdfast/queue/redis/internal/conn"
)

//go:embed lua/*.lua
var luaFiles embed.FS

// A file may use the local names of the files before it.
const (
	changeFiles = "tx record index tables keys slot schedule lease claim remove failed enqueue settle reap store_change"
	allFiles    = changeFiles + " status list check transfer"
)

// The server creates a script's functions anew on every run, so the frequent
// changes have a script without the rest.
var (
	changeScript = sync.OnceValue(func() *conn.Script { return conn.NewScript(source(changeFiles)) })
	fullScript   = sync.OnceValue(func() *conn.Script { return conn.NewScript(source(allFiles)) })
)

// source joins the named files and the entry point.
func source(names string) string {
	var b strings.Builder
	for name := range strings.FieldsSeq(names + " store") {
		text, err := luaFiles.ReadFile("lua/" + name + ".lua")
		if err != nil {
			panic(err)
		}
		b.Write(text)
	}
	return b.String()
}
