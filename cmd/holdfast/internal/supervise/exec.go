//go:build unix

package supervise

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"example.com/holdfast/internal/android"
)

// These are at least Linux's limits on the #! line and on interpreters that are
// scripts; see execve(2).
const (
	headBytes       = 256
	maxInterpreters = 6
)

// Check returns an error that names the cause if the program at path, or an
// interpreter that it needs, is missing or not executable.
func Check(path string) error {
	_, _, err := resolve(path, []string{path})
	return err
}

// resolve follows #! lines, and returns the program that they lead to with its
// arguments. The kernel would not look under Termux's prefix, and would not say
// which file is missing.
func resolve(path string, args []string) (string, []string, error) {
	if err := runnable(path); err != nil {
		return "", nil, fmt.Errorf("%s: %w", path, err)
	}
	for range maxInterpreters {
		interpreter, err := interpreterOf(path)
		if err != nil {
			return "", nil, fmt.Errorf("%s: %w", path, err)
		}
		if interpreter == nil {
			return path, args, nil
		}
		args = slices.Concat(interpreter, []string{path}, args[1:])
		path = interpreter[0]
	}
	return "", nil, fmt.Errorf("%s: too many levels of interpreters", path)
}

// interpreterOf returns the path and the arguments of a script's interpreter,
// or nil if path is not a script. Like a shell, it chooses sh for a script that
// has no #! line.
func interpreterOf(path string) ([]string, error) {
	head := readHead(path)
	if bytes.HasPrefix(head, []byte("\uFEFF#!")) {
		return nil, errors.New("a byte order mark hides its #! line; save it as UTF-8 without one")
	}
	line, found := bytes.CutPrefix(head, []byte("#!"))
	if !found {
		// An empty file is no script: a truncated program would succeed without
		// doing anything.
		if len(head) == 0 || bytes.IndexByte(head, 0) >= 0 {
			return nil, nil
		}
		sh, err := LookPath("sh", os.Getenv("PATH"))
		return []string{sh}, err
	}
	line, _, _ = bytes.Cut(line, []byte("\n"))
	name, argument := cutWord(strings.Trim(string(line), " \t"))
	switch {
	case name == "":
		return nil, errors.New("its #! line names no interpreter")
	case bytes.HasSuffix(line, []byte("\r")):
		return nil, fmt.Errorf("its interpreter %q ends in a carriage return; convert the file to Unix line endings", line)
	}
	interpreter := underPrefix(name)
	if err := runnable(interpreter); err != nil {
		return nil, fmt.Errorf("its interpreter %s: %w; install it or correct the #! line", interpreter, err)
	}
	if argument == "" {
		return []string{interpreter}, nil
	}
	if filepath.Base(name) == "env" {
		return envInterpreter(interpreter, argument)
	}
	return []string{interpreter, argument}, nil
}

// envInterpreter returns the interpreter for the line "#!env argument". env
// itself would start, and its failure would count against a message. So the
// program that it names is looked up here, and replaces env if nothing is lost
// by that.
func envInterpreter(env, argument string) ([]string, error) {
	unchanged := []string{env, argument}
	words := []string{argument} // only macOS splits it by itself
	if rest, split := strings.CutPrefix(argument, "-S"); split || runtime.GOOS == "darwin" {
		words = strings.Fields(rest)
	}
	at := slices.IndexFunc(words, func(word string) bool { return !strings.Contains(word, "=") })
	if at < 0 || strings.HasPrefix(words[at], "-") || strings.ContainsAny(argument, `$\'"#`) || strings.Contains(argument, "PATH=") {
		return unchanged, nil // only env knows which program it will run
	}
	program, err := LookPath(words[at], os.Getenv("PATH"))
	if err != nil {
		return nil, fmt.Errorf("its interpreter %w; install it or correct the #! line", err)
	}
	if at > 0 {
		return unchanged, nil // it sets variables
	}
	return append([]string{program}, words[1:]...), nil
}

// cutWord splits text at its first run of blanks.
func cutWord(text string) (word, rest string) {
	end := strings.IndexAny(text, " \t")
	if end < 0 {
		return text, ""
	}
	return text[:end], strings.TrimLeft(text[end:], " \t")
}

// readHead returns the start of a file, or nothing if it is unreadable. Such a
// file may still be executable, and otherwise exec reports the error.
func readHead(path string) []byte {
	f, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	head := make([]byte, headBytes)
	n, _ := io.ReadFull(f, head) // a short file is fine
	return head[:n]
}

// forkExec starts a program or a script.
func forkExec(path string, args []string, attr *syscall.ProcAttr) (int, error) {
	program, argv, err := resolve(path, args)
	if err != nil {
		return 0, err
	}
	file := program
	if android.Prefix(os.Getenv) == "" && bytes.HasPrefix(readHead(path), []byte("#!")) {
		// The kernel's own rules apply, and the process gets the script's name.
		file, argv = path, args
	}
	pid, err := syscall.ForkExec(file, argv, attr)
	if err == syscall.EACCES && android.Self.Linker != "" && isLoadable(program) {
		pid, err = forkLinker(program, argv, *attr)
	}
	switch err {
	case nil:
		return pid, nil
	case syscall.ENOENT:
		return 0, fmt.Errorf("%s: its dynamic loader is missing; it was probably built for another system", program)
	}
	return 0, fmt.Errorf("%s: %w", program, err)
}

// forkLinker starts a program through the system linker, as Termux's shell does
// where Android forbids executing it. Termux's programs read their own path
// from a variable then.
func forkLinker(program string, args []string, attr syscall.ProcAttr) (int, error) {
	const ownPath = "TERMUX_EXEC__PROC_SELF_EXE="
	attr.Env = slices.DeleteFunc(slices.Clone(attr.Env), func(v string) bool { return strings.HasPrefix(v, ownPath) })
	attr.Env = append(attr.Env, ownPath+program)
	return syscall.ForkExec(android.Self.Linker, linkerArgs(program, args), &attr)
}

// isLoadable reports whether path is a position-independent ELF file for this
// processor. For any other file the linker would start and then exit with an
// error, which would count against a message.
func isLoadable(path string) bool {
	const typeOffset, machineOffset, headerEnd, sharedObject = 16, 18, 20, 3 // elf(5)
	head, own := readHead(path), readHead(android.Self.Program)
	if len(head) < headerEnd || len(own) < headerEnd || !bytes.HasPrefix(head, []byte("\x7fELF")) {
		return false
	}
	sameMachine := bytes.Equal(head[machineOffset:headerEnd], own[machineOffset:headerEnd])
	return sameMachine && binary.NativeEndian.Uint16(head[typeOffset:]) == sharedObject
}
