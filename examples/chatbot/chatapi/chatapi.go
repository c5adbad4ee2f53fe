// Package chatapi is a deliberately unreliable chat service for testing bots.
// The chat bot's README describes its protocol.
package chatapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// Options configures the service.
type Options struct {
	Messages int // updates available at the start
	Chats    int // the updates rotate over chats 1 to Chats, which must be positive
	Blocked  int // chats 1 to Blocked have blocked the bot
	Rate     int // sends allowed in each second; zero: no limit
}

// Defaults is enough to show every kind of error in a few seconds.
var Defaults = Options{Messages: 20, Chats: 4, Blocked: 1, Rate: 30}

type message struct {
	ID   int64  `json:"id"`
	Chat int64  `json:"chat"`
	Text string `json:"text"`
}

type service struct {
	out   io.Writer
	first int64 // ID of updates[0]

	mu       sync.Mutex
	o        Options
	updates  []message
	added    chan struct{} // closed and replaced when updates grows
	replies  map[int64][]string
	keys     map[string]bool // idempotency keys of delivered replies
	sends    int
	second   int64 // Unix time of the latest send
	inSecond int   // sends in that second
}

// New returns the service. It prints each delivered reply to out.
func New(o Options, out io.Writer) http.Handler {
	s := &service{
		o: o, out: out, added: make(chan struct{}), replies: map[int64][]string{}, keys: map[string]bool{},
		first: time.Now().UnixMicro(), // a bot's cursor stays valid if the service restarts
	}
	for i := range o.Messages {
		s.add(message{Chat: int64(i%o.Chats + 1), Text: fmt.Sprint("message ", i/o.Chats+1)})
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /updates", s.poll)
	mux.HandleFunc("POST /send", s.post(s.send))
	mux.HandleFunc("POST /say", s.post(func(_ http.ResponseWriter, _ *http.Request, m message) { s.add(m) }))
	mux.HandleFunc("POST /unblock", func(http.ResponseWriter, *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.o.Blocked = 0
	})
	mux.HandleFunc("GET /replies", func(w http.ResponseWriter, _ *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		respond(w, s.replies)
	})
	return mux
}

func (s *service) add(m message) {
	m.ID = s.first + int64(len(s.updates))
	s.updates = append(s.updates, m)
	close(s.added)
	s.added = make(chan struct{})
}

func (s *service) poll(w http.ResponseWriter, r *http.Request) {
	after, err := strconv.ParseInt(cmp.Or(r.FormValue("after"), "0"), 10, 64)
	if err != nil || after < 0 {
		http.Error(w, "after must be an update ID", http.StatusBadRequest)
		return
	}
	from := max(0, after-s.first+1)
	timeout := time.After(25 * time.Second)
	for {
		s.mu.Lock()
		updates, added := s.updates, s.added
		s.mu.Unlock()
		if n := int64(len(updates)); from < n {
			respond(w, updates[from:min(from+100, n)])
			return
		}
		select {
		case <-added:
		case <-r.Context().Done():
			return
		case <-timeout:
			respond(w, []message{})
			return
		}
	}
}

// post decodes the request and calls h with the lock held.
func (s *service) post(h func(http.ResponseWriter, *http.Request, message)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var m message
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil || m.Chat < 1 || m.Text == "" {
			http.Error(w, `the body must look like {"chat":2,"text":"hello"}`, http.StatusBadRequest)
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		h(w, r, m)
	}
}

func (s *service) send(w http.ResponseWriter, r *http.Request, m message) {
	if now := time.Now().Unix(); now != s.second {
		s.second = now
		s.inSecond = 0
	}
	s.inSecond++
	s.sends++
	key := r.Header.Get("Idempotency-Key")
	switch {
	case s.sends%11 == 0 || s.o.Rate > 0 && s.inSecond > s.o.Rate:
		w.Header().Set("Retry-After", "1")
		http.Error(w, "too many requests", http.StatusTooManyRequests)
	case m.Chat <= int64(s.o.Blocked):
		http.Error(w, "the user has blocked the bot", http.StatusForbidden)
	case !s.keys[key]:
		s.keys[key] = key != ""
		s.replies[m.Chat] = append(s.replies[m.Chat], m.Text)
		fmt.Fprintf(s.out, "chat %d received %q\n", m.Chat, m.Text)
		if len(s.replies[m.Chat])%10 == 3 { // delivered, but the bot cannot know
			http.Error(w, "gateway timeout", http.StatusGatewayTimeout)
		}
	}
}

func respond(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // fails only if the client has gone
}
