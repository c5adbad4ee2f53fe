//go:build unix

package clitest

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
)

// A Server is a client for a running serve command.
type Server struct {
	t          testing.TB
	URL, Token string
	TokenFile  string
	Session    string // of a browser
	Client     http.Client
}

// Request sends a GET, or a POST if body is not empty, and returns the
// response.
func (s *Server) Request(path, body string) string {
	s.t.Helper()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	r, err := http.NewRequest(method, s.URL+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	r.Header.Set("Authorization", "Bearer "+s.Token)
	r.Header.Set("Holdfast-Session", s.Session)
	r.Header.Set("Content-Type", "application/json")
	resp, err := s.Client.Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	if resp.StatusCode != http.StatusOK {
		return resp.Status + " " + string(text)
	}
	return string(text)
}

// Connect parses the first output line of serve and reads the token.
func Connect(t testing.TB, line, tokenFile string) *Server {
	t.Helper()
	notice := Decode[struct {
		Serving string `json:"serving"`
		Socket  string `json:"socket"`
		Token   string `json:"token_file"`
		Link    string `json:"login_link"`
	}](t, line)
	token, err := os.ReadFile(tokenFile)
	if err != nil || notice.Token != tokenFile {
		t.Fatalf("%s: %v", line, err)
	}
	return &Server{t: t, URL: strings.TrimSuffix(notice.Serving, "/"), Token: strings.TrimSpace(string(token)), TokenFile: tokenFile,
		Client: http.Client{Transport: &http.Transport{DisableKeepAlives: true}}}
}
