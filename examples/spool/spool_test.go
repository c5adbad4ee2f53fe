//go:build unix

package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.com/holdfast/examples/internal/exampletest"
	"example.com/holdfast/internal/crashtest/testrun"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/queue"
)

func TestMain(m *testing.M) { os.Exit(testrun.CheckLeaks(m)) }

// setUp queues files that contain their own names, for upload to h. It puts the
// script on the PATH and changes to the files' directory.
func setUp(t *testing.T, names []string, h http.HandlerFunc) queue.Store {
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
	t.Chdir(t.TempDir())
	for _, name := range names {
		exampletest.Check(t, os.WriteFile(name, []byte(name), 0o600))
	}
	exampletest.Run(t, "spool", append([]string{"add"}, names...)...)
	return store
}

// drain runs the spool with short retry delays and returns the final counters.
func drain(t *testing.T, store queue.Store) queue.Counters {
	exampletest.Run(t, "spool", "run", "--until-complete", "--base-delay=1ms", "--max-delay=1ms")
	return exampletest.Await(t, store, "uploads", queue.QueueStatus.Complete).Counters
}

func TestAnyFileName(t *testing.T) {
	names := []string{"-", "--help", ` "a" 'b' $(c) \n*`, "[1-3]{a,b}?#%41%", "two\nlines\n", "фото 1.jpg"}
	if runtime.GOOS == "linux" {
		names = append(names, "not UTF-8 \x81\xff")
	}
	var received sync.Map
	drain(t, setUp(t, names, func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			received.Store(path.Base(r.URL.Path), string(body))
		}
	}))
	for _, name := range names {
		if got, _ := received.Load(name); got != name {
			t.Errorf("file %q arrived as %q", name, got)
		}
	}
}

func TestOnlyPermanentErrorsFail(t *testing.T) {
	var seen sync.Map
	store := setUp(t, []string{"302", "408", "429", "503", "403", "deleted"}, func(w http.ResponseWriter, r *http.Request) {
		_, again := seen.LoadOrStore(r.URL.Path, true)
		if status, err := strconv.Atoi(path.Base(r.URL.Path)); err == nil && !again {
			w.WriteHeader(status)
		}
	})
	exampletest.Check(t, os.Remove("deleted"))
	if c := drain(t, store); c.Retried != 4 || c.Completed != 4 || c.Failed != 2 {
		t.Errorf("counters = %+v, want 4 retried and completed, and 2 failed", c)
	}
}

func TestEachVersionOfAFileIsQueuedOnce(t *testing.T) {
	names := []string{"sent \u00e9", "rejected"}
	store := setUp(t, names, func(w http.ResponseWriter, r *http.Request) {
		if path.Base(r.URL.Path) == "rejected" {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	drain(t, store)
	scan := func() string { return exampletest.Run(t, "spool", "add", names[0], names[1]) }
	if out := scan(); !strings.Contains(out, "(completed)") || !strings.Contains(out, "(failed)") {
		t.Errorf("want both files kept, got:\n%s", out)
	}
	exampletest.Check(t, os.Chtimes(names[0], time.Time{}, time.Unix(1e9, 0)))
	if out := scan(); strings.Count(out, "enqueued") != 1 {
		t.Errorf("want only the changed file queued, got:\n%s", out)
	}
}

func TestLongOutage(t *testing.T) {
	testrun.NeedFull(t, "runs the example for many rounds")
	var requests atomic.Int64
	c := drain(t, setUp(t, []string{"a"}, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // or curl waits a second for 100 Continue
		if requests.Add(1) <= rules.DefaultMaxFailures {
			panic(http.ErrAbortHandler)
		}
	}))
	if c.Retried != rules.DefaultMaxFailures || c.Completed != 1 {
		t.Errorf("counters = %+v, want a retry for each dropped request, and 1 completed", c)
	}
}

func TestScheduledRunTestsTheNetworkOnce(t *testing.T) {
	var offline atomic.Bool
	offline.Store(true)
	store := setUp(t, []string{"a"}, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if offline.Swap(false) {
			panic(http.ErrAbortHandler)
		}
	})
	for _, want := range []uint64{0, 1} {
		exampletest.Run(t, "spool", "run", "--until-idle", "--budget", "8m")
		c := exampletest.Await(t, store, "uploads", func(queue.QueueStatus) bool { return true }).Counters
		if c.Claimed != want || c.Completed != want {
			t.Fatalf("counters = %+v, want %d claimed and completed", c, want)
		}
	}
}

func TestKillDuringUpload(t *testing.T) {
	urls, killed := make(chan string, 100), make(chan struct{})
	store := setUp(t, []string{"a"}, func(_ http.ResponseWriter, r *http.Request) {
		urls <- r.URL.Path
		<-killed
	})
	kill := exampletest.Start(t, exec.Command("spool", "run"))
	exampletest.Await(t, store, "uploads", func(queue.QueueStatus) bool { return len(urls) > 0 })
	kill()
	close(killed)
	// The lease lasts until curl exits. Reap here rather than wait 15 s for the worker.
	exampletest.Await(t, store, "uploads", func(q queue.QueueStatus) bool {
		_, err := store.Reap(t.Context(), queue.ReapOptions{})
		exampletest.Check(t, err)
		return q.Processing == 0
	})
	if c := drain(t, store); c.Completed != 1 || len(urls) != 2 {
		t.Fatalf("%d uploads with counters %+v, want 2 uploads and 1 completed", len(urls), c)
	}
	if first, second := <-urls, <-urls; first != second {
		t.Errorf("uploaded to %s and then to %s", first, second)
	}
}

func TestDemo(t *testing.T) {
	exampletest.Need(t, "curl", "go")
	exampletest.InstallCommand(t)
	if out := exampletest.Run(t, "./demo.sh"); strings.Count(out, "HTTP 400") != 1 {
		t.Errorf("want one rejected file, got:\n%s", out)
	}
}
