//go:build unix

package work

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/wire"
)

func writeScript(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestWorkNamesAMissingInterpreter(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	for script, want := range map[string]string{
		"#!/does/not/exist\n":                                    "interpreter /does/not/exist: no such file",
		"#! /does/not/exist -e\n":                                "interpreter /does/not/exist: no such file",
		"#!/usr/bin/env no-such-language\n":                      "interpreter no-such-language: not found",
		"#!/usr/bin/env -S no-such-language -u\n":                "interpreter no-such-language: not found",
		"#!" + writeScript(t, "#!/nested\n") + "\n":              "interpreter /nested: no such file",
		"#!/bin/sh\r\n":                                          "line endings",
		"#!/usr/bin/env -S A=1 no-such-language\n":               "interpreter no-such-language: not found",
		"#!/usr/bin/env " + writeScript(t, "#!/nested\n") + "\n": "interpreter /nested: no such file",
		"\uFEFF#!/bin/sh\n":                                      "byte order mark",
		"#!\n":                                                   "names no interpreter",
	} {
		got := s.Run("work", "chat", "--", writeScript(t, script))
		if got.Code != clierr.ExitUsage || !strings.Contains(got.Err, want) {
			t.Errorf("%q: got %+v, want %q", script, got, want)
		}
	}
	if n := chat(s).Counters.Claimed; n != 0 {
		t.Errorf("%d messages were claimed", n)
	}
}

// vanishingInterpreter returns a script that removes its own interpreter.
func vanishingInterpreter(t *testing.T) (script, interpreter string) {
	interpreter = filepath.Join(t.TempDir(), "sh")
	if err := os.Symlink("/bin/sh", interpreter); err != nil {
		t.Fatal(err)
	}
	return writeScript(t, "#!"+interpreter+"\n[ $HOLDFAST_ID != first ] || rm "+interpreter+"\n"), interpreter
}

func TestWorkResumesWhenTheCommandCanStartAgain(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1", "--id", "first")
	s.Must("enqueue", "chat", "2")
	script, interpreter := vanishingInterpreter(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan clitest.Result)
	go func() {
		done <- s.FeedFrom(ctx, strings.NewReader(""), "work", "chat", "--max-failures", "1", "--", script)
	}()
	until(s, "released", func(q wire.Queue) bool { return q.Counters.Released >= 1 })
	if err := os.Symlink("/bin/sh", interpreter); err != nil {
		t.Error(err)
	}
	until(s, "completed", func(q wire.Queue) bool { return q.Counters.Completed == 2 })
	stop()
	if got := <-done; got.Code != 0 || !strings.Contains(got.Err, "its interpreter "+interpreter) {
		t.Errorf("%+v", got)
	}
}

func TestWorkUntilDoneStopsWhenTheCommandCannotStart(t *testing.T) {
	for _, flag := range []string{"--until-idle", "--until-complete"} {
		s := clitest.NewStore(t)
		for _, id := range []string{"first", "second", "third"} {
			s.Must("enqueue", "chat", "1", "--id", id)
		}
		script, interpreter := vanishingInterpreter(t)
		got := s.Run("work", "chat", flag, "--max-failures", "1", "--", script)
		if got.Code != clierr.ExitIO || !strings.Contains(got.Err, "its interpreter "+interpreter) {
			t.Errorf("%s: %+v", flag, got)
		}
		if q := chat(s); q.Pending != 2 || q.Counters.Claimed != 2 {
			t.Errorf("%s: %+v", flag, q)
		}
	}
}

func TestWorkDoesNotCountAMissingLibrary(t *testing.T) {
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	for _, script := range []string{
		`echo 'curl: error while loading shared libraries: libssl.so.3: cannot open shared object file' >&2; exit 127`,
		`echo 'CANNOT LINK EXECUTABLE "curl": library "libssl.so.3" not found' >&2; exit 1`,
	} {
		got := s.Run("work", "chat", "--until-idle", "--max-failures", "1", "--", "/bin/sh", "-c", script)
		if got.Code != clierr.ExitIO || chat(s).Pending != 1 {
			t.Errorf("%s: %+v", script, got)
		}
	}
}
