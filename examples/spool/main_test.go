//go:build unix

package main

import (
	"fmt"
	"net/http"
	"os"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/examples/internal/exampletest"
	"example.com/holdfast/queue"
	"example.com/holdfast/worker"
	"example.com/holdfast/worker/workertest"
)

func uploaderTo(s *server) *Uploader {
	u := NewUploader("http://server/inbox", s)
	u.chunkSize = chunkSize
	return u
}

// cronTest runs body on the fake clock in an empty folder. cron starts the
// uploader that many times, and waits for the next quarter of an hour after each.
func cronTest(t *testing.T, body func(t *testing.T, store queue.Store, cron func(s *server, runs int))) {
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		store := memory.New(nil)
		defer store.Close()
		body(t, store, func(s *server, runs int) {
			for range runs {
				next := time.Now().Add(15 * time.Minute)
				exampletest.Check(t, run(t.Context(), store, ".", uploaderTo(s)))
				time.Sleep(time.Until(next))
			}
		})
	})
}

func TestGoUploadsInOneRunOnAFlakyNetwork(t *testing.T) {
	cronTest(t, func(t *testing.T, _ queue.Store, cron func(*server, int)) {
		files := []string{write(t, "empty", ""), write(t, "50% ?#\n", "small")}
		for i := range 10 {
			files = append(files, write(t, fmt.Sprint("video-", i), chunksOf(48)))
		}
		s := newServer(everyFifth)
		cron(s, 1)
		exampletest.Check(t, s.check(0, files...))
	})
}

// Each fault begins in the middle of an upload and lasts for two days.
func TestGoOutlastsAnOutage(t *testing.T) {
	for _, fault := range []int{dropped, http.StatusServiceUnavailable, http.StatusTooManyRequests} {
		t.Run(fmt.Sprint(fault), func(t *testing.T) {
			cronTest(t, func(t *testing.T, _ queue.Store, cron func(*server, int)) {
				files := []string{write(t, "a", chunksOf(5)), write(t, "b", chunksOf(5))}
				// The server comes back for the first request of each run, so that the
				// worker starts every time.
				var last time.Time
				ends := time.Now().Add(48 * time.Hour)
				s := newServer(func(r *http.Request, nth int) int {
					first := time.Since(last) > 5*time.Minute
					last = time.Now()
					if first || r.Method == http.MethodPut && nth <= 2 || !last.Before(ends) {
						return 0
					}
					return fault
				})
				for range 25 { // more runs than a message has retries
					cron(s, 1)
					time.Sleep(2 * time.Hour)
				}
				exampletest.Check(t, s.check(0, files...))
			})
		})
	}
}

func TestGoSendsEachVersionOnce(t *testing.T) {
	cronTest(t, func(t *testing.T, store queue.Store, cron func(*server, int)) {
		files := []string{write(t, "edited later", "one"), write(t, "redirected", "x")}
		write(t, "edited meanwhile", chunksOf(3))
		rejected := write(t, "rejected", "x")
		rejections, rejecting := 0, true
		s := newServer(func(r *http.Request, nth int) int {
			switch name := path.Base(r.URL.Path); {
			case name == "rejected" && rejecting:
				rejections++
				return http.StatusForbidden
			case name == "redirected" && nth == 1:
				return http.StatusFound
			case name == "edited meanwhile" && len(files) == 2:
				files = append(files, write(t, name, "new "+chunksOf(3)))
			}
			return 0
		})
		cron(s, 1)
		files = append(files, write(t, "edited later", "two"))
		exampletest.Check(t, os.Chtimes("edited later", time.Time{}, time.Now()))
		for range 12 {
			cron(s, 1)
			time.Sleep(31 * 24 * time.Hour)
		}
		exampletest.Check(t, s.check(0, files...))
		if rejections != 1 {
			t.Errorf("the rejected file was sent %d times in a year, want 1", rejections)
		}

		rejecting = false
		failed, err := store.List(t.Context(), "uploads", queue.ListOptions{State: queue.Failed})
		exampletest.Check(t, err)
		for _, entry := range failed.Entries {
			exampletest.Check(t, store.Reprocess(t.Context(), entry.Ref()))
		}
		cron(s, 1)
		exampletest.Check(t, s.check(0, append(files, rejected)...))
	})
}

func TestGoRepeatsOnlyAnInterruptedChunk(t *testing.T) {
	t.Chdir(t.TempDir())
	file := write(t, "a", chunksOf(6))
	info, err := os.Stat("a")
	exampletest.Check(t, err)
	exampletest.Check(t, workertest.Crash(t.Context(), func(queue.Store, func() time.Time) workertest.World[File] {
		s := newServer(everyFifth)
		return workertest.World[File]{
			Value: File{"a", info.Size(), info.ModTime().UnixNano()},
			Start: func() worker.Handler[File] { return uploaderTo(s).Upload },
			Check: func(queue.Outcome) error { return s.check(1, file) },
		}
	}))
}
