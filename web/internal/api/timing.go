//go:build unix

package api

import (
	"time"

	"example.com/holdfast/queue"
)

// maxTimedClaims limits the claims whose start the server remembers.
const maxTimedClaims = 10_000

// startTiming records when an HTTP worker received messages.
func (s *Server) startTiming(claimed ...queue.Delivery) {
	for _, d := range claimed {
		s.claimTimes.Add(d.Receipt, time.Now())
	}
}

// stopTiming records the handler duration of an HTTP worker that has asked to
// settle a message. A repeated request records nothing.
func (s *Server) stopTiming(receipt, action string) {
	r, err := queue.ParseReceipt(receipt)
	if err != nil {
		return // the request itself reports this
	}
	started, ok := s.claimTimes.Peek(r)
	if ok && s.claimTimes.Remove(r) {
		s.Monitor.ObserveHandler(r.Queue, action, time.Since(started))
	}
}
