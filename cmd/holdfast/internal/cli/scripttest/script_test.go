//go:build unix

package scripttest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/ncruces/go-sqlite3"
	"github.com/rogpeppe/go-internal/testscript"

	"example.com/holdfast/cmd/holdfast/internal/cli"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/enginetest/redistest"
)

func TestMain(m *testing.M) { clitest.Main(m, cli.Main, cli.Run) }

// password protects the servers. Any output that contains it fails the script.
const password = "hunter2"

func TestScripts(t *testing.T) {
	for _, engine := range []string{"file", "sqlite", "redis"} {
		for _, dir := range []string{"all", engine} {
			files, _ := filepath.Glob("testdata/" + dir + "/*.txtar")
			if len(files) == 0 {
				t.Fatalf("no scripts in testdata/%s", dir)
			}
			for _, file := range files {
				t.Run(engine+"-"+filepath.Base(file), func(t *testing.T) {
					if dir == "all" && engine != "file" {
						testrun.Sample(t, 16)
					}
					t.Parallel()
					run(t, engine, file)
				})
			}
		}
	}
}

func TestScriptsCanFail(t *testing.T) {
	for name, want := range map[string]string{"leak": "shows the password", "exit": "exit code 3, want 0"} {
		t.Run(name, func(t *testing.T) {
			testrun.MustFail(t, want, func() { run(t, "file", "testdata/"+name+".txtar") })
		})
	}
}

// A script is the state of one run.
type script struct {
	t      testing.TB
	server *redistest.Server
	jobs   map[string]*exec.Cmd
}

func run(t *testing.T, engine, file string) {
	testrun.StartsProcess(t)
	s := &script{jobs: map[string]*exec.Cmd{}}
	url, addr := map[string]string{"file": "store", "sqlite": "sqlite:store"}[engine], ""
	if engine == "redis" {
		s.server = redistest.Start(t, redistest.Options{Password: password})
		url, addr = s.server.URL("test"), s.server.Addr
	}
	testscript.Run(t, testscript.Params{
		Files: []string{file},
		Setup: func(e *testscript.Env) error {
			s.t = e.T().(testing.TB)
			e.Setenv("HOLDFAST_STORE", url)
			e.Setenv("ADDR", addr)
			self, err := os.Executable()
			e.Setenv("HOLDFAST", self)
			return err
		},
		Condition: func(name string) (bool, error) {
			if name == "waitaof" {
				return !strings.HasPrefix(s.server.Info("redis_version"), "7.0."), nil
			}
			return name == engine, nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"holdfast": command(func(ts *testscript.TestScript, args []string) { s.exits(ts, append([]string{"0"}, args...)) }),
			"exits":    command(s.exits), "start": command(s.start), "await": command(s.await),
			"finish": command(s.finish), "term": command(s.term), "http": command(s.http),
			"server": command(s.control), "sql": command(sql), "capture": command(capture),
			"follow": command(s.follow), "flock": command(flock),
		},
	})
}

func command(f func(*testscript.TestScript, []string)) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, negated bool, args []string) {
		if negated {
			ts.Fatalf("this command cannot be negated")
		}
		f(ts, args)
	}
}

// exits CODE ARG... runs holdfast and checks its exit code.
func (s *script) exits(ts *testscript.TestScript, args []string) {
	s.start(ts, append([]string{"last"}, args[1:]...))
	s.finish(ts, []string{"last", args[0]})
}

// start JOB ARG... starts holdfast with its output in JOB.out and JOB.err.
func (s *script) start(ts *testscript.TestScript, args []string) {
	s.spawn(ts, args[0], exec.Command(ts.Getenv("HOLDFAST"), args[1:]...))
}

// follow CODE passes the command that stderr suggests to sh, in another
// directory, and checks its exit code. Only a password stays in the environment.
func (s *script) follow(ts *testscript.TestScript, args []string) {
	m := regexp.MustCompile(`(?m)[Rr]un: (.*)$`).FindStringSubmatch(ts.ReadFile("stderr"))
	if m == nil {
		ts.Fatalf("no command was suggested")
	}
	setup := `holdfast() { "$HOLDFAST" "$@"; }; mkdir -p elsewhere; cd elsewhere; `
	if s.server == nil {
		setup += "unset HOLDFAST_STORE; "
	}
	s.spawn(ts, "last", exec.Command("sh", "-c", setup+m[1]))
	s.finish(ts, []string{"last", args[0]})
}

func (s *script) spawn(ts *testscript.TestScript, job string, cmd *exec.Cmd) {
	cmd.Dir, cmd.Env = ts.MkAbs("."), append(os.Environ(), clitest.AsCommand+"=1", "GORACE=atexit_sleep_ms=0", "HOME="+ts.MkAbs("."), "XDG_CONFIG_HOME=")
	for _, name := range []string{"HOLDFAST", "HOLDFAST_STORE", "HOLDFAST_DIR"} {
		cmd.Env = append(cmd.Env, name+"="+ts.Getenv(name))
	}
	create := func(suffix string) *os.File {
		f, err := os.Create(ts.MkAbs(job + suffix))
		ts.Check(err)
		ts.Defer(func() { f.Close() })
		return f
	}
	cmd.Stdout, cmd.Stderr = create(".out"), create(".err")
	ts.Check(cmd.Start())
	ts.Defer(func() { cmd.Process.Kill(); cmd.Wait() })
	s.jobs[job] = cmd
}

// finish JOB CODE waits for a job and checks its exit code.
func (s *script) finish(ts *testscript.TestScript, args []string) {
	cmd := s.jobs[args[0]]
	cmd.Wait()
	output(ts, ts.ReadFile(args[0]+".out"), ts.ReadFile(args[0]+".err"))
	if code := fmt.Sprint(cmd.ProcessState.ExitCode()); code != args[1] {
		ts.Fatalf("exit code %s, want %s", code, args[1])
	}
}

// term JOB CODE is like finish, but sends SIGTERM first.
func (s *script) term(ts *testscript.TestScript, args []string) {
	ts.Check(s.jobs[args[0]].Process.Signal(syscall.SIGTERM))
	s.finish(ts, args)
}

// await FILE PATTERN waits until the file matches. The file "clients" is the
// server's CLIENT LIST.
func (s *script) await(ts *testscript.TestScript, args []string) {
	pattern := regexp.MustCompile(args[1])
	redistest.Await(s.t, fmt.Sprint(args), func() bool {
		if args[0] == "clients" {
			return pattern.MatchString(fmt.Sprint(s.server.Must(s.t, "CLIENT", "LIST")))
		}
		return pattern.MatchString(ts.ReadFile(args[0]))
	})
}

// http PATH [BODY] sends a request to the job "serve".
func (s *script) http(ts *testscript.TestScript, args []string) {
	s.await(ts, []string{"serve.out", "\n"})
	server := clitest.Connect(s.t, ts.ReadFile("serve.out"), ts.MkAbs("token"))
	output(ts, server.Request(args[0], strings.Join(args[1:], "")), "")
}

// control implements "server kill", "server restart" and "server COMMAND...".
func (s *script) control(ts *testscript.TestScript, args []string) {
	switch args[0] {
	case "kill":
		s.server.Kill()
	case "restart":
		ts.Check(s.server.Restart())
	default:
		fmt.Fprintln(ts.Stdout(), s.server.Must(s.t, args...))
	}
}

// sql STATEMENT changes the SQLite database. Its connection stays open.
func sql(ts *testscript.TestScript, args []string) {
	db, err := sqlite3.Open(ts.MkAbs("store"))
	ts.Check(err)
	ts.Defer(func() { db.Close() })
	ts.Check(db.Exec(args[0]))
}

// flock FILE holds a lock until the script ends, as a stopped writer would.
func flock(ts *testscript.TestScript, args []string) {
	f, err := os.Open(ts.MkAbs(args[0]))
	ts.Check(err)
	ts.Defer(func() { f.Close() })
	ts.Check(syscall.Flock(int(f.Fd()), syscall.LOCK_EX))
}

// capture NAME PATTERN sets a variable to the pattern's group in stdout.
func capture(ts *testscript.TestScript, args []string) {
	m := regexp.MustCompile(args[1]).FindStringSubmatch(ts.ReadFile("stdout"))
	if m == nil {
		ts.Fatalf("no match in stdout")
	}
	ts.Setenv(args[0], m[1])
}

func output(ts *testscript.TestScript, stdout, stderr string) {
	fmt.Fprint(ts.Stdout(), stdout)
	fmt.Fprint(ts.Stderr(), stderr)
	if strings.Contains(stdout+stderr, password) {
		ts.Fatalf("the output shows the password")
	}
}
