//go:build unix

package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"example.com/holdfast/worker"
)

// An Uploader sends files to a server.
type Uploader struct {
	url       string
	client    *http.Client
	chunkSize int64
}

// NewUploader returns an Uploader that puts files below baseURL.
func NewUploader(baseURL string, transport http.RoundTripper) *Uploader {
	client := &http.Client{
		Transport: transport,
		Timeout:   5 * time.Minute,
		// A redirect can turn the PUT into a GET, whose success would prove nothing.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return &Uploader{baseURL, client, 8 << 20}
}

// Upload sends one file, with a step for each chunk.
func (u *Uploader) Upload(ctx context.Context, job *worker.Job[File]) error {
	file := job.Value
	path, err := url.PathUnescape(file.Path)
	if err != nil {
		return worker.Fail(err)
	}
	// Every attempt uses the same URL, so a repeated request is harmless.
	target := strings.TrimSuffix(u.url, "/") + "/" + job.ID + "/" + url.PathEscape(filepath.Base(path))

	for start := int64(0); start == 0 || start < file.Size; start += u.chunkSize {
		length := min(u.chunkSize, file.Size-start)
		span := fmt.Sprintf("bytes %d-%d", start, start+length-1)
		_, err := worker.Step(ctx, span, func(ctx context.Context) (struct{}, error) {
			chunk, err := read(path, file, start, length)
			if err != nil {
				return struct{}{}, worker.Fail(err)
			}
			header := http.Header{}
			if length < file.Size {
				header.Set("Content-Range", fmt.Sprintf("%s/%d", span, file.Size))
			}
			return struct{}{}, u.put(ctx, target, header, chunk)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// read returns a chunk, unless the file is no longer the version that was queued.
func read(path string, queued File, start, length int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	chunk := make([]byte, length)
	_, readErr := f.ReadAt(chunk, start)
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Size() != queued.Size || info.ModTime().UnixNano() != queued.Modified {
		return nil, fmt.Errorf("%s has changed", path)
	}
	return chunk, readErr
}

// put sends a chunk, and turns the response into the handler's result.
func (u *Uploader) put(ctx context.Context, target string, header http.Header, chunk []byte) error {
	status, err := u.request(ctx, http.MethodPut, target, header, chunk)
	if err == nil {
		err = fmt.Errorf("HTTP %d for %s", status, target)
	}
	switch {
	case status/100 == 2:
		return nil
	case status == http.StatusTooManyRequests:
		return fmt.Errorf("%w: %w", err, worker.PauseQueue(time.Minute))
	case status/100 == 4 && status != http.StatusRequestTimeout:
		return worker.Fail(err)
	case u.checkServer(ctx) != nil: // an outage must not use up the file's retries
		return fmt.Errorf("%w: %w", err, worker.Snooze(time.Minute))
	}
	return err
}

// checkServer tells an outage from a server that fails only some requests.
func (u *Uploader) checkServer(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for try := 1; ; try++ {
		status, err := u.request(ctx, http.MethodHead, u.url, http.Header{}, nil)
		if status < 500 || status == http.StatusNotImplemented {
			return err
		}
		if try == 5 {
			return fmt.Errorf("the server is down: HTTP %d", status)
		}
	}
}

// request returns the status of a response.
func (u *Uploader) request(ctx context.Context, method, target string, header http.Header, body []byte) (int, error) {
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header = header
	resp, err := u.client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	return resp.StatusCode, nil
}
