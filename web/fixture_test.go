//go:build unix

package web_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/queue"
	"example.com/holdfast/web"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newHandler(t *testing.T, access web.Access) (*web.Handler, queue.Store) {
	store := memory.New(nil)
	h, err := web.New(store, web.Options{Authorize: web.Allow(access)})
	check(t, err)
	t.Cleanup(h.Close)
	return h, store
}

// send makes a request such as "GET /metrics". A POST has a message as its body.
// The headers are pairs of a name and a value.
func send(h http.Handler, request string, headers ...string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, target, nil)
	if method == http.MethodPost {
		r = httptest.NewRequest(method, target, strings.NewReader(`{"queue":"q","payload":1}`))
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}
