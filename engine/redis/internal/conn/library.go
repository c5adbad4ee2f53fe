package conn

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/valkey-io/valkey-go"
)

// libraryRetry is how long a session uses EVAL after the server has refused to
// load or call a function.
const libraryRetry = time.Minute

// libraryFormat takes a program, the library's name and its registrations. Lua's
// standard functions are missing while a library loads, so the program runs in
// the first call. It starts on line 2, as it does for EVAL.
const libraryFormat = `#!lua name=%[2]s
local function define() %[1]s
end
local main
local function call(keys, args)
  main = main or define()
  return main(keys, args)
end
%[3]s`

// A library is a script in the form that FUNCTION LOAD takes. Its name is a hash
// of its code, so clients of different versions never replace each other's.
type library struct {
	source    string
	functions [len(variants)]string
}

// NewLibrary returns a script that the server keeps as a function library, and
// that runs with EVAL where that is not possible. The program must return the
// function for one run, which receives KEYS and ARGV.
//
// EVAL runs the whole program every time, a library only once. So the returned
// function must reset all variables that an earlier run may have changed.
func NewLibrary(program string) *Script {
	program = withPrelude(program)
	hash := sha256.Sum256(fmt.Append([]byte(libraryFormat), variants, program))
	name := fmt.Sprintf("holdfast_%x", hash[:12])
	lib := &library{}
	var register strings.Builder
	for i, v := range variants {
		lib.functions[i] = name + "_" + v.name
		flags := ""
		if v.flag != "" {
			flags = "'" + v.flag + "'"
		}
		fmt.Fprintf(&register, "redis.register_function{function_name = '%s', callback = call, flags = {%s}}\n", lib.functions[i], flags)
	}
	lib.source = fmt.Sprintf(libraryFormat, program, name, &register)
	s := newScript(program)
	s.library = lib
	return s
}

// call runs a function of the library, and loads the library first if necessary.
// If it returns ok == false, the function has not started and the caller must use
// EVAL. A read loads nothing, because loading is a write.
func (lib *library) call(ctx context.Context, s *session, v variant, send sender) (reply valkey.ValkeyMessage, ok bool, err error) {
	if until := s.evalUntil.Load(); until != nil && time.Now().Before(*until) {
		return reply, false, nil
	}
	reply, err = send("FCALL", lib.functions[v])
	if functionMissing(err) {
		if v == readOnly {
			return reply, false, nil
		}
		// The second FCALL shows whether this worked. The server refuses the load
		// also if another client was faster.
		err = s.do(ctx, "FUNCTION", "LOAD", lib.source).Error()
		if err != nil && transient(err) {
			return reply, true, err
		}
		reply, err = send("FCALL", lib.functions[v])
	}
	if functionMissing(err) || fcallRefused(err) {
		s.evalUntil.Store(new(time.Now().Add(libraryRetry)))
		return reply, false, nil
	}
	return reply, true, err
}

func functionMissing(err error) bool {
	return code(err) != "" && err.Error() == "Function not found"
}

// fcallRefused reports whether the command is denied or unknown. Servers and
// proxies word that differently, but name the command. Only WRITTEN can follow a
// write.
func fcallRefused(err error) bool {
	return code(err) != "" && code(err) != "WRITTEN" && strings.Contains(strings.ToUpper(err.Error()), "FCALL")
}
