//go:build unix

package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// This file plays the tenants. A real sender does not need it.

func demoEndpoints(url string) map[string]string {
	endpoints := map[string]string{}
	for _, tenant := range []string{"bulk", "small", "strict", "flaky"} {
		endpoints[tenant] = url + "/demo/" + tenant
	}
	return endpoints
}

func sendDemoEvents(ctx context.Context, s *Sender) {
	for _, burst := range []struct {
		tenant string
		events int
	}{{"bulk", 200}, {"strict", 30}, {"flaky", 10}, {"small", 1}} {
		for n := range burst.events {
			if err := s.Send(ctx, burst.tenant, fmt.Appendf(nil, `{"order":%d}`, n)); err != nil {
				log.Print(err)
				return
			}
		}
	}
}

// A demoReceiver takes a second for each call. The tenant "flaky" often answers
// 502, and "strict" bans its caller after every tenth call.
type demoReceiver struct {
	mu      sync.Mutex
	calls   int // of "strict"
	banEnds time.Time
}

const banSeconds = 20

func (d *demoReceiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	tenant := r.PathValue("tenant")
	status := http.StatusOK
	switch {
	case tenant == "strict" && d.banned():
		w.Header().Set("Retry-After", strconv.Itoa(banSeconds))
		status = http.StatusTooManyRequests
	case tenant == "flaky" && rand.N(2) == 0:
		status = http.StatusBadGateway
	}
	time.Sleep(time.Second)
	if tenant != "bulk" {
		log.Printf("%s answers %d", tenant, status)
	}
	w.WriteHeader(status)
}

func (d *demoReceiver) banned() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Now().Before(d.banEnds) {
		return true
	}
	d.calls++
	if d.calls%10 == 0 {
		d.banEnds = time.Now().Add(banSeconds * time.Second)
	}
	return false
}
