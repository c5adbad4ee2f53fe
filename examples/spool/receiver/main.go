// Receiver is the upload server for demo.sh. It prints its URL, drops the first
// two uploads, rejects empty files and discards what it receives.
package main

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path"
	"sync/atomic"
)

func main() {
	var uploads atomic.Int64
	fmt.Println(httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			return
		}
		if uploads.Add(1) <= 2 {
			panic(http.ErrAbortHandler) // closes the connection
		}
		n, err := io.Copy(io.Discard, r.Body)
		if err != nil || n == 0 {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		log.Printf("server received %q (%d bytes)", path.Base(r.URL.Path), n)
	})).URL)
	select {}
}
