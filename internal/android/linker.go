package android

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
)

// A Launch describes how this process was started.
//
// Android 10 forbids newer apps, such as Termux from the Play Store, to execute
// their own files. They run "/system/bin/linker64 PROGRAM ARG..." instead. The
// linker hides its argument from C programs, but a Go program built without cgo
// sees it, and /proc/self/exe is the linker.
type Launch struct {
	Linker  string   // empty if the program was executed directly
	Program string   // the file that the linker loaded; empty without a linker
	Args    []string // os.Args without the linker's argument
}

// Self is the Launch of this process. It is read before main runs, and so before
// the program can change os.Args or its working directory.
var Self = readLaunch()

func readLaunch() Launch {
	direct := Launch{Args: slices.Clone(os.Args)}
	exe, err := os.Readlink("/proc/self/exe")
	if err != nil || !isLinker(exe) {
		return direct
	}
	program := mappedFile(reflect.ValueOf(isLinker).Pointer())
	if program == "" || program == exe {
		return direct
	}
	l := Launch{Linker: exe, Program: program, Args: direct.Args}
	// glibc's loader removes its argument itself.
	if len(l.Args) > 1 && sameFile(l.Args[1], program) {
		l.Args = l.Args[1:]
	}
	return l
}

func isLinker(path string) bool {
	name := filepath.Base(path)
	return name == "linker64" || name == "linker" || strings.HasPrefix(name, "ld-")
}

// mappedFile returns the file that is mapped at an address, or "" if it is not
// known. See proc_pid_maps(5).
func mappedFile(address uintptr) string {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(maps)) {
		var start, end uintptr
		if _, err := fmt.Sscanf(line, "%x-%x", &start, &end); err != nil {
			continue
		}
		path := strings.IndexByte(line, '/')
		if start <= address && address < end && path >= 0 {
			return strings.TrimSuffix(line[path:], "\n")
		}
	}
	return ""
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
