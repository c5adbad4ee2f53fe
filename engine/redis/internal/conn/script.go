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

// A variant is a script with flags. With them the server checks memory and role
// before the script starts and not between its writes.
type variant int

const (
	readOnly variant = iota
	allowOOM
	denyOOM
)

var variants = [...]struct{ name, flag string }{
	readOnly: {"read", "no-writes"},
	allowOOM: {"drain", "allow-oom"},
	denyOOM:  {"write", ""},
}

// A Script is a Lua program that may use the definitions of prelude.lua. A
// script that writes must end with "return once(run, attach)".
type Script struct {
	eval    [len(variants)]func() (source, sha string)
	library *library // nil for a script that always runs with EVAL
}

// NewScript returns a small script that runs with EVAL. The body must not have a
// shebang line.
func NewScript(body string) *Script {
	return NewProgram("return function(KEYS, ARGV) " + body + "\nend")
}

// NewProgram is like NewLibrary, but the script always runs with EVAL.
func NewProgram(program string) *Script {
	return newScript(withPrelude(program))
}

// withPrelude takes and returns a program that returns the function for one run.
func withPrelude(program string) string {
	return prelude + "local main = (function() " + program + `
end)()
return function(keys, args)
  return enter(keys, args) or main(keys, args)
end`
}

func newScript(program string) *Script {
	s := &Script{}
	for i, v := range variants {
		s.eval[i] = sync.OnceValues(func() (string, string) {
			source := "#!lua flags=" + v.flag + "\nreturn (function() " + program + "\nend)()(KEYS, ARGV)"
			return source, fmt.Sprintf("%x", sha1.Sum([]byte(source)))
		})
	}
	return s
}

// A Call is a script with its KEYS and ARGV.
type Call struct {
	Script     *Script
	Keys, Args []string
	AllowOOM   bool // Mutate: run even if the server is at maxmemory
	Poll       bool // Mutate: the reply promises nothing unless the script wrote
	Confirm    bool // Read: wait until the replicas have what was read

	// Permanent is the number of leading Keys that exist as long as the store does.
	// In a cluster, the script runs without one only if no other node can have it.
	Permanent int

	// Fallback, if set, returns a cheaper script that does the same for this call.
	// It runs instead of Script when EVAL is needed.
	Fallback func() *Script
}

// A sender sends a call's keys and arguments after a command and its script.
type sender func(command, script string) (valkey.ValkeyMessage, error)

// eval runs call once on s. It sends the call again only after a reply that says
// that the script did not start, and then with the same operation ID.
func (c *Conn) eval(ctx context.Context, s *session, call Call, m mode, op operation) (valkey.ValkeyMessage, error) {
	if c.config.topology != cluster {
		return c.evalIf(ctx, s, call, m, op, 0)
	}
	reply, err := c.evalIf(ctx, s, call, m, op, s.split.required(call))
	if code(err) == "INCOMPLETE" {
		present, splitErr := c.confirmLoss(ctx, s, call, err)
		if splitErr != nil {
			return reply, splitErr
		}
		reply, err = c.evalIf(ctx, s, call, m, op, present)
	}
	return reply, c.explainMigration(ctx, s, err)
}

// evalIf runs call if at least required of its permanent keys exist. Otherwise the
// server replies INCOMPLETE.
func (c *Conn) evalIf(ctx context.Context, s *session, call Call, m mode, op operation, required int) (valkey.ValkeyMessage, error) {
	v := denyOOM
	if m == modeRead {
		v = readOnly
	} else if call.AllowOOM || m == modeResolve {
		v = allowOOM
	}
	send := func(name, script string) (reply valkey.ValkeyMessage, err error) {
		command := slices.Concat(
			[]string{name, script, strconv.Itoa(len(call.Keys) + 2)},
			call.Keys, []string{c.Key("op:" + op.lane), c.Key(Events)},
			call.Args, []string{strconv.Itoa(call.Permanent), strconv.Itoa(required)},
			[]string{string(m), strconv.FormatInt(op.sequence, 10), strconv.FormatInt(op.expires, 10)},
		)
		if m == modeRead {
			reply, err = s.read(ctx, command...)
		} else {
			reply, err = s.do(ctx, command...).ToMessage()
		}
		if valkey.IsValkeyNil(err) {
			err = nil
		}
		return reply, err
	}
	if lib := call.Script.library; lib != nil {
		if reply, ok, err := lib.call(ctx, s, v, send); ok {
			return reply, err
		}
	}
	script := call.Script
	if call.Fallback != nil {
		script = call.Fallback()
	}
	source, sha := script.eval[v]()
	reply, err := send("EVALSHA", sha)
	if code(err) == "NOSCRIPT" {
		return send("EVAL", source)
	}
	return reply, err
}
