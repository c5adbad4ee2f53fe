//go:build unix

package main

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"example.com/holdfast/examples/internal/exampletest"
)

// chunkSize is the size of a chunk in the tests of both uploaders.
const chunkSize = 8

// dropped is a fault that closes the connection without a response.
const dropped = -1

// A server assembles the uploads that it receives.
type server struct {
	// fault returns the status with which to refuse a request, or 0. nth counts the
	// requests for that URL from 1. It is called for one request at a time.
	fault func(r *http.Request, nth int) int

	mu       sync.Mutex
	requests map[string]int            // by URL
	chunks   map[string]map[int]string // by URL and offset
	sizes    map[string]int            // by URL
	repeated int                       // chunks that were accepted again
}

func newServer(fault func(r *http.Request, nth int) int) *server {
	return &server{fault: fault, requests: map[string]int{}, chunks: map[string]map[int]string{}, sizes: map[string]int{}}
}

func (s *server) answer(r *http.Request) int {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return dropped
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	url := r.URL.Path
	s.requests[url]++
	if status := s.fault(r, s.requests[url]); status != 0 {
		return status
	}
	if r.Method != http.MethodPut {
		return http.StatusOK
	}
	start, end, size := 0, len(body)-1, len(body)
	if header := r.Header.Get("Content-Range"); header != "" {
		if _, err := fmt.Sscanf(header, "bytes %d-%d/%d", &start, &end, &size); err != nil || end-start+1 != len(body) {
			return http.StatusBadRequest
		}
	}
	if s.chunks[url] == nil {
		s.chunks[url] = map[int]string{}
	}
	if _, ok := s.chunks[url][start]; ok {
		s.repeated++
	}
	s.chunks[url][start] = string(body)
	s.sizes[url] = size
	return http.StatusOK
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	status := s.answer(r)
	if status == dropped {
		panic(http.ErrAbortHandler)
	}
	w.WriteHeader(status)
}

// RoundTrip serves a request without a network, which would stop the fake clock.
func (s *server) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body == nil { // after a redirect
		r = r.Clone(r.Context())
		r.Body = http.NoBody
	}
	status := s.answer(r)
	if status == dropped {
		return nil, syscall.ECONNRESET
	}
	return &http.Response{StatusCode: status, Header: http.Header{"Location": {"/login"}}, Body: http.NoBody}, nil
}

// check compares the complete uploads with files, which has a name and its
// contents in each element. At most repeats chunks may have arrived twice.
func (s *server) check(repeats int, files ...string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var got []string
	for url, chunks := range s.chunks {
		var contents strings.Builder
		for _, offset := range slices.Sorted(maps.Keys(chunks)) {
			contents.WriteString(chunks[offset])
		}
		if contents.Len() == s.sizes[url] {
			got = append(got, path.Base(url)+": "+contents.String())
		}
	}
	slices.Sort(got)
	if want := slices.Sorted(slices.Values(files)); !slices.Equal(got, want) {
		return fmt.Errorf("the server has %q, want %q", got, want)
	}
	if s.repeated > repeats {
		return fmt.Errorf("%d chunks were repeated, want at most %d", s.repeated, repeats)
	}
	return nil
}

// write creates a file in the current directory, and returns it as check expects.
func write(t *testing.T, name, contents string) string {
	exampletest.Check(t, os.WriteFile(name, []byte(contents), 0o600))
	return name + ": " + contents
}

// chunksOf returns n different chunks, of which the last is short.
func chunksOf(n int) string {
	var contents strings.Builder
	for i := range n {
		fmt.Fprintf(&contents, "%*d", chunkSize, 100*i)
	}
	return contents.String()[:n*chunkSize-1]
}

func noFault(*http.Request, int) int { return 0 }

// everyFifth answers one request in five with 503.
func everyFifth(_ *http.Request, nth int) int {
	if nth%5 == 0 {
		return http.StatusServiceUnavailable
	}
	return 0
}
