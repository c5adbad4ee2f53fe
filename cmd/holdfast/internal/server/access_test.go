//go:build unix

package server

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/holdfast/web"
)

// accessWith finds out by experiment what a header allows.
func (s *Server) accessWith(header, value string) web.Access {
	switch {
	case s.send(request("/v1/enqueue", message, header, value)).Code == 200:
		return web.ReadWrite
	case s.send(request("/metrics", "", header, value)).Code == 200:
		return web.ReadOnly
	}
	return web.Anonymous
}

// call requests a session endpoint and returns the secret in its response, or ""
// if it is refused.
func (s *Server) call(action, header, value string) string {
	var body struct{ Link, Session string }
	_ = json.Unmarshal(s.send(request("/session/"+action, " ", header, value)).Body.Bytes(), &body) // always JSON
	return strings.TrimPrefix(body.Link, "#login=") + body.Session
}

func TestTokens(t *testing.T) {
	s := newServer(t, nil, Config{})
	for value, want := range map[string]web.Access{
		"Bearer " + token: web.ReadWrite, "Bearer " + readToken: web.ReadOnly,
		"": web.Anonymous, "Bearer ": web.Anonymous, "Bearer " + token[:10]: web.Anonymous,
		"Bearer " + token + "x": web.Anonymous, "Basic " + token: web.Anonymous, token: web.Anonymous,
	} {
		if got := s.accessWith("Authorization", value); got != want {
			t.Errorf("%q: got access %d, want %d", value, got, want)
		}
	}
	s.config.ReadToken = ""
	if s.accessWith("Authorization", "Bearer ") != web.Anonymous || s.accessWith(sessionHeader, token) != web.Anonymous {
		t.Error("an empty token, or a token in place of a session, was accepted")
	}
}

// The Host header matters only for open metrics, to prevent DNS rebinding.
func TestOpenMetrics(t *testing.T) {
	s := newServer(t, nil, Config{MetricsOpen: true})
	for host, want := range map[string]int{
		"127.0.0.1:7340": 200, "127.8.9.1": 200, "[::1]:7340": 200, "[::1]": 200, "LocalHost:80": 200, "[::ffff:127.0.0.1]:80": 200,
		"": 401, "evil.example:7340": 401, "localhost.evil.example": 401, "127.0.0.1.evil.example": 401,
		"0.0.0.0:7340": 401, "[::1%25lo]:80": 401, "localhost.": 401,
	} {
		for path, want := range map[string]int{"/metrics": want, "/v1/status": 401} {
			r := request(path, "", "Authorization", "")
			r.Host = host
			if got := s.send(r).Code; got != want {
				t.Errorf("%q %s: got %d, want %d", host, path, got, want)
			}
		}
	}
}

func TestSessions(t *testing.T) {
	s := newServer(t, nil, Config{})
	for _, c := range []struct {
		token, action string
		want          web.Access
	}{
		{token, "link", web.ReadWrite}, {token, "link?read_only", web.ReadOnly}, {readToken, "link", web.ReadOnly},
		{token, "link?readonly", web.ReadOnly},
		{"wrong", "link", web.Anonymous}, {"wrong", "link?read_only", web.Anonymous},
	} {
		secret := s.call(c.action, "Authorization", "Bearer "+c.token)
		if s.accessWith(sessionHeader, secret) != web.Anonymous {
			t.Errorf("%v: the link's secret works as a session", c)
		}
		session := s.call("open", sessionHeader, secret)
		if got := s.accessWith(sessionHeader, session); got != c.want {
			t.Errorf("%v: got access %d", c, got)
		}
		if s.call("open", sessionHeader, secret) != "" {
			t.Errorf("%v: the link worked twice", c)
		}
		if s.call("link", sessionHeader, session)+s.call("link", "Authorization", "Bearer "+session)+s.call("open", sessionHeader, session) != "" {
			t.Errorf("%v: the session made another secret", c)
		}
		s.call("close", sessionHeader, session)
		if s.accessWith(sessionHeader, session) != web.Anonymous {
			t.Errorf("%v: the session works after logging out", c)
		}
	}
}

func TestLinksExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, nil, Config{})
		early, late := s.sessions.newLink(web.ReadWrite), s.sessions.newLink(web.ReadWrite)
		time.Sleep(LinkLifetime - time.Second)
		if s.call("open", sessionHeader, early) == "" {
			t.Error("a link expired early")
		}
		time.Sleep(time.Second)
		if s.call("open", sessionHeader, late) != "" {
			t.Error("an expired link worked")
		}
	})
}
