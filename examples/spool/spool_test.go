//go:build unix

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.com/holdfast/examples/internal/exampletest"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }

// setUp puts the script on the PATH, points it at h and changes to an empty folder.
func setUp(t *testing.T, h http.Handler) queue.Store {
	exampletest.Need(t, "curl")
	exampletest.InstallCommand(t)
	store, dir := exampletest.NewStore(t)
	srv := httptest.NewServer(h)
	t.Cleanup(srv.Close)
	here, err := filepath.Abs(".")
	exampletest.Check(t, err)
	t.Setenv("PATH", here+":"+os.Getenv("PATH"))
	t.Setenv("no_proxy", "*")
	t.Setenv("SPOOL_STORE", dir)
	t.Setenv("SPOOL_URL", srv.URL)
	t.Setenv("SPOOL_CHUNK", strconv.Itoa(chunkSize))
	t.Chdir(t.TempDir())
	return store
}

// addAll queues the files of the folder, and returns the script's output.
func addAll(t *testing.T) string {
	names, err := filepath.Glob("*")
	exampletest.Check(t, err)
	return exampletest.Run(t, "spool", append([]string{"add"}, names...)...)
}

// wake does what the README's cron line does.
func wake(t *testing.T) {
	addAll(t)
	exampletest.Run(t, "spool", "run", "--until-idle", "--budget", "8m")
}

func statusOf(t *testing.T, store queue.Store) queue.QueueStatus {
	return exampletest.Await(t, store, "uploads", func(queue.QueueStatus) bool { return true })
}

func TestAnyFileName(t *testing.T) {
	testrun.NeedFull(t, "starts many processes")
	s := newServer(noFault)
	setUp(t, s)
	names := []string{"-", "--help", ` "a" 'b' $(c) \n*`, "[1-3]{a,b}?#%41%", "фото 1.jpg"}
	if runtime.GOOS == "linux" {
		names = append(names, "not UTF-8 \x81\xff")
	}
	files := []string{write(t, "two\nlines\n", chunksOf(2))}
	for i, name := range names {
		files = append(files, write(t, name, strconv.Itoa(i)))
	}
	wake(t)
	exampletest.Check(t, s.check(0, files...))
}

func TestOnlyPermanentErrorsFail(t *testing.T) {
	testrun.NeedFull(t, "starts many processes")
	s := newServer(func(r *http.Request, nth int) int {
		if status, err := strconv.Atoi(path.Base(r.URL.Path)); err == nil && nth == 1 {
			return status
		}
		return 0
	})
	store := setUp(t, s)
	var files []string
	for _, status := range []int{dropped, 302, 408, 503} {
		files = append(files, write(t, strconv.Itoa(status), "x"))
	}
	write(t, "403", "x")
	write(t, "deleted", "x")
	addAll(t)
	exampletest.Check(t, os.Remove("deleted"))
	wake(t)
	exampletest.Check(t, s.check(0, files...))
	if q := statusOf(t, store); q.Failed != 2 || !q.Complete() {
		t.Errorf("status = %+v, want 2 failed and nothing waiting", q)
	}
}

func TestTooManyRequestsPausesTheQueue(t *testing.T) {
	testrun.NeedFull(t, "starts many processes")
	var puts atomic.Int64
	store := setUp(t, newServer(func(r *http.Request, _ int) int {
		if r.Method == http.MethodPut {
			puts.Add(1)
		}
		return http.StatusTooManyRequests
	}))
	write(t, "a", chunksOf(2))
	write(t, "b", "x")
	wake(t)
	if q := statusOf(t, store); puts.Load() != 1 || q.Unacked() != 2 {
		t.Errorf("%d uploads with status %+v, want 1 upload and 2 files waiting", puts.Load(), q)
	}
}

func TestEachVersionOfAFileIsSentOnce(t *testing.T) {
	var rejections atomic.Int64
	var edited atomic.Bool
	s := newServer(func(r *http.Request, _ int) int {
		switch name := path.Base(r.URL.Path); {
		case name == "rejected" && rejections.Add(1) == 1:
			return http.StatusForbidden
		case name == "edited meanwhile" && !edited.Swap(true):
			write(t, name, "the new text")
		}
		return 0
	})
	setUp(t, s)
	write(t, "edited meanwhile", chunksOf(2))
	rejected := write(t, "rejected", "x")
	files := []string{write(t, "edited later", "one"), "edited meanwhile: the new text"}
	wake(t)
	files = append(files, write(t, "edited later", "two"))
	exampletest.Check(t, os.Chtimes("edited later", time.Time{}, time.Unix(1e9, 0)))
	wake(t)
	exampletest.Check(t, s.check(0, files...))

	exampletest.Run(t, "holdfast", "--store", os.Getenv("SPOOL_STORE"), "reprocess", "--all")
	wake(t)
	exampletest.Check(t, s.check(0, append(files, rejected)...))
}

func TestOneRunOnAFlakyNetwork(t *testing.T) {
	testrun.NeedFull(t, "starts thousands of processes")
	s := newServer(everyFifth)
	setUp(t, s)
	var files []string
	for i := range 10 {
		files = append(files, write(t, fmt.Sprint("video-", i), chunksOf(48)))
	}
	addAll(t)
	// The budget must not end the run on a busy machine.
	exampletest.Run(t, "spool", "run", "--until-idle", "--budget", "1h")
	exampletest.Check(t, s.check(0, files...))
}

func TestLongOutage(t *testing.T) {
	testrun.NeedFull(t, "runs the example for many rounds")
	for _, fault := range []int{dropped, http.StatusServiceUnavailable} {
		t.Run(fmt.Sprint(fault), func(t *testing.T) {
			puts := 0
			s := newServer(func(r *http.Request, nth int) int {
				if r.Method == http.MethodPut {
					puts = nth
				}
				if puts <= rules.DefaultMaxFailures {
					return fault
				}
				return 0
			})
			setUp(t, s)
			file := write(t, "a", "x")
			addAll(t)
			// A script has no fake clock, so the flag shortens the delays instead.
			exampletest.Run(t, "spool", "run", "--until-complete", "--max-delay=1ms")
			exampletest.Check(t, s.check(0, file))
		})
	}
}

func TestScheduledRunTestsTheServerOnce(t *testing.T) {
	var fault atomic.Int64
	s := newServer(func(*http.Request, int) int { return int(fault.Load()) })
	store := setUp(t, s)
	file := write(t, "a", "x")
	for _, status := range []int64{dropped, http.StatusServiceUnavailable} {
		fault.Store(status)
		wake(t)
	}
	if c := statusOf(t, store).Counters; c.Claimed != 0 {
		t.Errorf("counters = %+v, want no claim during the outage", c)
	}
	fault.Store(0)
	wake(t)
	exampletest.Check(t, s.check(0, file))
}

func TestKillRepeatsOnlyTheInterruptedChunk(t *testing.T) {
	var stuck atomic.Bool
	killed := make(chan struct{})
	s := newServer(func(r *http.Request, nth int) int {
		if r.Method == http.MethodPut && nth == 3 {
			stuck.Store(true)
			<-killed
		}
		return 0
	})
	store := setUp(t, s)
	file := write(t, "a", chunksOf(4))
	addAll(t)
	kill := exampletest.Start(t, exec.Command("spool", "run"))
	exampletest.Await(t, store, "uploads", func(queue.QueueStatus) bool { return stuck.Load() })
	kill()
	close(killed)
	// The lease lasts until the script has exited, which is long before cron's next run.
	exampletest.Await(t, store, "uploads", func(q queue.QueueStatus) bool {
		_, err := store.Reap(t.Context(), queue.ReapOptions{})
		exampletest.Check(t, err)
		return q.Processing == 0
	})
	wake(t)
	exampletest.Check(t, s.check(1, file))
}

func TestDemo(t *testing.T) {
	testrun.NeedFull(t, "builds the receiver")
	exampletest.Need(t, "curl", "go")
	exampletest.InstallCommand(t)
	if out := exampletest.Run(t, "./demo.sh"); strings.Count(out, "HTTP 400") != 1 {
		t.Errorf("want one rejected file, got:\n%s", out)
	}
}
