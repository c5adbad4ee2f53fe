package conn

import (
	"context"
	"crypto/sha1"
	_ "embed"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/valkey-io/valkey-go"
)

//go:embed prelude.lua
var prelude string

// A mode tells once, in prelude.lua, what to do.
type mode string

const (
	modeRead    mode = "read"    // run without an operation ID
	modeRun     mode = "run"     // run, and store the reply if anything was written
	modeRecord  mode = "record"  // run, and always store the reply
	modeResolve mode = "resolve" // return the stored reply, or cancel the operation
)

// A Script is a Lua program that may use the definitions of prelude.lua. A
// script that writes must end with "return once(run, attach)".
type Script struct {
	readOnly, allowOOM, denyOOM func() (source, sha string)
}

// NewScript returns a script. The body must not have a shebang line.
func NewScript(body string) *Script {
	variant := func(shebang string) func() (string, string) {
		return sync.OnceValues(func() (string, string) {
			source := shebang + "\n" + prelude + body
			return source, fmt.Sprintf("%x", sha1.Sum([]byte(source)))
		})
	}
	// With a shebang the server checks memory and role before the script starts
	// and not between its writes.
	return &Script{variant("#!lua flags=no-writes"), variant("#!lua flags=allow-oom"), variant("#!lua")}
}

// A Call is a script with its KEYS and ARGV.
type Call struct {
	Script     *Script
	Keys, Args []string
	AllowOOM   bool // Mutate: run even if the server is at maxmemory
	Poll       bool // Mutate: the reply promises nothing unless the script wrote
	Confirm    bool // Read: wait until the replicas have what was read
}

// eval runs call once on s.
func (c *Conn) eval(ctx context.Context, s *session, call Call, m mode, op operation) (valkey.ValkeyMessage, error) {
	variant := call.Script.denyOOM
	if m == modeRead {
		variant = call.Script.readOnly
	} else if call.AllowOOM || m == modeResolve {
		variant = call.Script.allowOOM
	}
	source, sha := variant()
	command := slices.Concat(
		[]string{"EVALSHA", sha, strconv.Itoa(len(call.Keys) + 2)},
		call.Keys, []string{c.Key("op:" + op.lane), c.channel()},
		call.Args, []string{string(m), strconv.FormatInt(op.sequence, 10), strconv.FormatInt(op.expires, 10)},
	)
	send := func() (valkey.ValkeyMessage, error) {
		if m == modeRead {
			return s.read(ctx, command...)
		}
		return s.do(ctx, command...).ToMessage()
	}
	reply, err := send()
	if code(err) == "NOSCRIPT" {
		command[0] = "EVAL"
		command[1] = source
		reply, err = send()
	}
	if valkey.IsValkeyNil(err) {
		err = nil
	}
	return reply, err
}
