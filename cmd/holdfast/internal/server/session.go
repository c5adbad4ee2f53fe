//go:build unix

package server

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"example.com/holdfast/web"
)

// sessionHeader carries a session, or the secret of a login link. Authorization
// is left to the password check of a proxy.
const sessionHeader = "Holdfast-Session"

// LinkLifetime is how long a login link stays valid if nobody uses it.
const LinkLifetime = 15 * time.Minute

// maxSecrets limits the links, and the sessions, of each level of access. The
// least recently used one is dropped.
const maxSecrets = 1000

// sessions holds the login links and the browser sessions. They exist only in
// memory, so they are worthless to a program that takes over the server's port.
type sessions struct {
	// The tables are separate so that a reader cannot evict a writer's secrets.
	byAccess map[web.Access]secrets
}

type secrets struct {
	links    *lru.Cache[digest, time.Time] // with their expiry
	sessions *lru.Cache[digest, struct{}]
}

func newSessions() *sessions {
	s := &sessions{byAccess: map[web.Access]secrets{}}
	for _, access := range []web.Access{web.ReadOnly, web.ReadWrite} {
		// lru.New fails only for a size below 1.
		links, _ := lru.New[digest, time.Time](maxSecrets)
		open, _ := lru.New[digest, struct{}](maxSecrets)
		s.byAccess[access] = secrets{links, open}
	}
	return s
}

func (s *sessions) newLink(access web.Access) (secret string) {
	secret = rand.Text()
	// Use wall time, because the monotonic clock stops while a phone sleeps.
	s.byAccess[access].links.Add(digestOf(secret), time.Now().Round(0).Add(LinkLifetime))
	return secret
}

// open exchanges the secret of a link for a session, at most once.
func (s *sessions) open(secret string) (session string, ok bool) {
	key := digestOf(secret)
	for _, table := range s.byAccess {
		expiry, _ := table.links.Peek(key)
		if table.links.Remove(key) && time.Now().Before(expiry) {
			session = rand.Text()
			table.sessions.Add(digestOf(session), struct{}{})
			return session, true
		}
	}
	return "", false
}

func (s *sessions) close(session string) (ok bool) {
	table, ok := s.byAccess[s.access(session)]
	return ok && table.sessions.Remove(digestOf(session))
}

func (s *sessions) access(session string) web.Access {
	key := digestOf(session)
	for access, table := range s.byAccess {
		if _, ok := table.sessions.Get(key); ok {
			return access
		}
	}
	return web.Anonymous
}

// LoginLink returns a link that logs one browser in, with the access ReadOnly or
// ReadWrite. The secret is in the fragment, which browsers do not send to servers
// and proxies do not log.
func (s *Server) LoginLink(access web.Access) string {
	return s.config.URL + "#login=" + s.sessions.newLink(access)
}

// serveSession answers a valid request to one of the endpoints below, and
// otherwise returns false. Package web then refuses the request.
//
//	POST /session/link[?read_only]  returns a login link for a bearer token
//	POST /session/open              exchanges the link's secret for a session
//	POST /session/close             ends a session
//
// A session cannot make links, so logging out ends all access of that browser.
func (s *Server) serveSession(w http.ResponseWriter, r *http.Request) bool {
	escaped := r.URL.RawPath != "" && !strings.HasSuffix(r.URL.RawPath, r.URL.Path)
	if r.Method != http.MethodPost || escaped {
		return false
	}
	var response struct {
		Link    string `json:"link,omitempty"`
		Session string `json:"session,omitempty"`
	}
	ok := false
	switch r.URL.Path {
	case "/session/link":
		access := s.tokenAccess(r)
		if r.URL.RawQuery != "" { // a misspelled read_only must not give full access
			access = min(access, web.ReadOnly)
		}
		ok = access >= web.ReadOnly
		if ok {
			response.Link = s.LoginLink(access)
		}
	case "/session/open":
		response.Session, ok = s.sessions.open(r.Header.Get(sessionHeader))
	case "/session/close":
		ok = s.sessions.close(r.Header.Get(sessionHeader))
	}
	if !ok {
		return false
	}
	w.Header().Set("Connection", "close") // do not wait for a body or another request
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(response) // fails only if the client is gone
	return true
}
