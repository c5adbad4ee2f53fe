package work

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/clitest"
	"example.com/holdfast/cmd/holdfast/internal/usersocket"
	"example.com/holdfast/internal/crashtest/testrun"
)

// A waitingJob is a worker process whose job does nothing, so that a test can
// run the job's steps itself.
type waitingJob struct {
	worker  *exec.Cmd
	steps   string // the value of stepsVariable
	address string
}

// startWaitingJob starts a worker that has 64 descriptors and the given TMPDIR.
func startWaitingJob(t *testing.T, tmp string) waitingJob {
	t.Helper()
	s := clitest.NewStore(t)
	s.Must("enqueue", "chat", "1")
	// The job ends when the test closes descriptor 3's pipe.
	r, w, err := os.Pipe()
	check(t, err)
	defer r.Close()
	work := clitest.Command(s.Dir, "work", "chat", "--until-complete", "--", "sh", "-c", `echo "$HOLDFAST_STEPS"; read line <&3; :`)
	cmd := exec.Command("sh", append([]string{"-c", `ulimit -n 64 && exec "$@"`, "sh"}, work.Args...)...)
	cmd.Env = append(work.Env, "TMPDIR="+tmp)
	cmd.ExtraFiles = []*os.File{r}
	stdout, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() {
		w.Close()
		cmd.Wait()
	})
	line, err := bufio.NewReader(stdout).ReadString('\n')
	check(t, err)
	steps := strings.TrimSuffix(line, "\n")
	_, address, _ := strings.Cut(steps, ":")
	return waitingJob{cmd, steps, address}
}

// echoStep runs a step that prints "REAL", and returns its status and output.
func echoStep(steps string, attr *syscall.SysProcAttr) (status int, output string) {
	// Another user can run this path, but may be unable to reach os.Args[0].
	cmd := exec.Command("/proc/self/exe", "step", "account", "--", "echo", "REAL")
	cmd.Env = append(os.Environ(), clitest.AsCommand+"=1", stepsVariable+"="+steps)
	cmd.SysProcAttr = attr
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return -1, err.Error()
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

func wantStepRuns(t *testing.T, steps string) {
	t.Helper()
	if status, out := echoStep(steps, nil); status != 0 || out != "REAL\n" {
		t.Errorf("the step exited with %d: %s", status, out)
	}
}

func wantStepRefused(t *testing.T, steps string, attr *syscall.SysProcAttr, reason string) {
	t.Helper()
	status, out := echoStep(steps, attr)
	if status != clierr.ExitIO || !strings.Contains(out, reason) || strings.Contains(out, "REAL") {
		t.Errorf("the step exited with %d, want a refusal with %q: %s", status, reason, out)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stranger is the ID of the second user.
const stranger = 65534

func needStranger(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		testrun.Skip(t, "needs root to act as a second user")
	}
}

// sharedDir returns a directory like /tmp, for a test that needs a second user.
func sharedDir(t *testing.T) string {
	t.Helper()
	needStranger(t)
	dir, err := os.MkdirTemp("/tmp", "holdfast-shared-")
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	check(t, os.Chmod(dir, 0o777|fs.ModeSticky))
	return dir
}

func TestStepsWorkWithAnyTemporaryDirectory(t *testing.T) {
	long := filepath.Join(t.TempDir(), strings.Repeat("x", 200))
	check(t, os.Mkdir(long, 0o700))
	t.Run("long", func(t *testing.T) {
		job := startWaitingJob(t, long)
		if !strings.HasPrefix(job.address, long) {
			t.Errorf("the socket is %s", job.address)
		}
		wantStepRuns(t, job.steps)
	})
	if left, err := os.ReadDir(long); err != nil || len(left) > 0 {
		t.Errorf("the worker left %v (%v)", left, err)
	}
	t.Run("missing", func(t *testing.T) {
		wantStepRuns(t, startWaitingJob(t, filepath.Join(long, "missing")).steps)
	})
	t.Run("a FIFO", func(t *testing.T) {
		fifo := filepath.Join(t.TempDir(), "fifo")
		check(t, syscall.Mkfifo(fifo, 0o666))
		wantStepRuns(t, startWaitingJob(t, fifo).steps)
	})
	t.Run("umask 0777", func(t *testing.T) {
		tmp := t.TempDir()
		defer syscall.Umask(syscall.Umask(0o777))
		l, err := usersocket.Listen([]string{tmp})
		check(t, err)
		defer l.Close()
		for _, path := range []string{filepath.Dir(l.Address), l.Address} {
			info, err := os.Lstat(path)
			check(t, err)
			if info.Mode().Perm() != 0o700 {
				t.Errorf("%s has mode %v", path, info.Mode())
			}
		}
	})
	t.Run("unset under Termux", func(t *testing.T) {
		env := map[string]string{"PREFIX": "/data/data/com.termux/files/usr"}
		dirs := socketDirs(func(name string) string { return env[name] })
		if !slices.Contains(dirs, env["PREFIX"]+"/tmp") {
			t.Errorf("got %q", dirs)
		}
	})
}

func TestWorkRemovesOnlyAbandonedSockets(t *testing.T) {
	tmp := t.TempDir()
	live := startWaitingJob(t, tmp)
	killed := startWaitingJob(t, tmp)
	check(t, killed.worker.Process.Kill())
	killed.worker.Wait()
	wantStepRefused(t, killed.steps, nil, "cannot reach the worker")
	startWaitingJob(t, tmp)
	if _, err := os.Lstat(filepath.Dir(killed.address)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the killed worker's directory: %v", err)
	}
	wantStepRuns(t, live.steps)
}

// Another user takes the address of a worker that has gone.
func TestStepRefusesAnotherUsersSocket(t *testing.T) {
	tmp := sharedDir(t)
	for name, address := range map[string]string{"file": tmp + "/taken/socket", "abstract": "@" + tmp} {
		t.Run(name, func(t *testing.T) {
			var l net.Listener
			asStranger(t, func() (err error) {
				if err := os.MkdirAll(tmp+"/taken", 0o700); err != nil {
					return err
				}
				l, err = net.Listen("unix", address)
				return err
			})
			received := make(chan []byte, 1)
			go func() {
				defer close(received)
				if conn, err := l.Accept(); err == nil {
					defer conn.Close()
					io.WriteString(conn, `{"Output":"Rk9SR0VE"}`)
					data, _ := io.ReadAll(conn) // a client that leaves data unread resets the connection
					received <- data
				}
			}()
			wantStepRefused(t, "token:"+address, nil, "belongs to another user")
			l.Close()
			if data := <-received; len(data) > 0 {
				t.Errorf("the other user received %q", data)
			}
		})
	}
}

func TestJobThatChangesUserCannotRunSteps(t *testing.T) {
	job := startWaitingJob(t, sharedDir(t))
	other := &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: stranger, Gid: stranger}}
	wantStepRefused(t, job.steps, other, "a job that changes user cannot run steps")
	wantStepRuns(t, job.steps)
}

// In a user namespace without a map, all users appear to have the same ID.
func TestStepRefusesAnUnidentifiedWorker(t *testing.T) {
	if exec.Command("unshare", "-U", "true").Run() != nil {
		testrun.Skip(t, "unshare cannot create a user namespace")
	}
	job := startWaitingJob(t, t.TempDir())
	wantStepRefused(t, job.steps, &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWUSER}, "cannot identify the user")
}

func TestFloodDoesNotFailSteps(t *testing.T) {
	// flood opens more idle connections than the worker has descriptors.
	flood := func(address string) (connected int) {
		asStranger(t, func() error {
			for range 120 {
				if conn, err := net.Dial("unix", address); err == nil {
					t.Cleanup(func() { conn.Close() })
					connected++
				}
			}
			return nil
		})
		return connected
	}
	job := startWaitingJob(t, sharedDir(t))
	if n := flood(job.address); n > 0 {
		t.Errorf("another user connected %d times", n)
	}
	// The worker must not rely on permissions alone.
	check(t, os.Chmod(job.address, 0o777))
	check(t, os.Chmod(filepath.Dir(job.address), 0o777))
	if flood(job.address) == 0 {
		t.Fatal("the flood did not reach the socket")
	}
	check(t, os.Chmod(filepath.Dir(job.address), 0o700))
	wantStepRuns(t, job.steps)
}

// Without a directory the socket is abstract, and anyone can fill its backlog.
func TestFloodOfAnAbstractSocket(t *testing.T) {
	needStranger(t)
	l, err := usersocket.Listen([]string{"/proc"})
	check(t, err)
	defer l.Close()
	asStranger(t, func() error {
		for {
			conn, err := net.Dial("unix", l.Address)
			if errors.Is(err, syscall.EAGAIN) {
				return nil
			}
			if err != nil {
				return err
			}
			conn.Close() // it stays in the backlog
		}
	})
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := usersocket.Dial(canceled, l.Address); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want Dial to wait until its context ends", err)
	}
	go func() {
		for n := 1; ; n++ {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			fmt.Fprint(conn, "connection ", n)
			conn.Close()
		}
	}()
	conn, err := usersocket.Dial(t.Context(), l.Address)
	check(t, err)
	defer conn.Close()
	if got, err := io.ReadAll(conn); string(got) != "connection 1" {
		t.Errorf("read %q, %v", got, err)
	}
}

// asStranger calls f on a thread that runs as another user. The kernel records
// that user in the files and sockets that f creates.
func asStranger(t *testing.T, f func() error) {
	t.Helper()
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		// Unlike syscall.Setresuid, this changes only the calling thread.
		if _, _, errno := syscall.RawSyscall(syscall.SYS_SETRESUID, stranger, stranger, 0); errno != 0 {
			done <- errno
			return
		}
		err := f()
		if _, _, errno := syscall.RawSyscall(syscall.SYS_SETRESUID, 0, 0, 0); errno == 0 {
			runtime.UnlockOSThread()
		}
		done <- err
	}()
	check(t, <-done)
}
