//go:build unix

package web_test

import (
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/web"
)

// This example mounts the dashboard at /admin/jobs, where the support team may
// only look.
func Example() {
	store := memory.New(nil)
	defer store.Close()
	roleOf := func(*http.Request) string { return "support" } // your own login

	dashboard, err := web.New(store, web.Options{
		Authorize: func(r *http.Request) web.Access {
			switch roleOf(r) {
			case "admin":
				return web.ReadWrite
			case "support":
				return web.ReadOnly
			}
			return web.Denied
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer dashboard.Close()

	mux := http.NewServeMux()
	mux.Handle("/admin/jobs/", dashboard)

	for _, r := range []*http.Request{
		httptest.NewRequest("GET", "/admin/jobs/v1/status", nil),
		httptest.NewRequest("POST", "/admin/jobs/v1/delete-queue", nil),
	} {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, r)
		fmt.Println(r.URL, w.Code)
	}
	// Output:
	// /admin/jobs/v1/status 200
	// /admin/jobs/v1/delete-queue 403
}
