//go:build unix

package work

import (
	"fmt"
	"strconv"
	"strings"

	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/worker"
)

// requestedPause returns the handler result for a command whose stderr ends with
// the line "pause-group LENGTH" or "pause-queue LENGTH", and otherwise nil. A plain
// number is seconds, as in a Retry-After header. If the length is invalid, err
// says why, and the pause lasts for firstLaterDelay.
func requestedPause(stderr string) (result, err error) {
	stderr = strings.TrimSpace(stderr)
	verb, text, _ := strings.Cut(stderr[strings.LastIndexByte(stderr, '\n')+1:], " ")
	pause := worker.PauseGroup
	switch verb {
	case "pause-group":
	case "pause-queue":
		pause = worker.PauseQueue
	default:
		return nil, nil
	}
	text = strings.TrimSpace(text)
	if _, err := strconv.ParseUint(text, 10, 64); err == nil {
		text += "s"
	}
	length, err := session.ParseDuration(text)
	if err != nil {
		return pause(firstLaterDelay), fmt.Errorf("%s %q: must be seconds, or a duration such as 5m", verb, text)
	}
	return pause(length), nil
}
