//go:build unix

package session

import (
	"context"
	"fmt"
	"strings"

	"github.com/charmbracelet/x/term"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/engine/storeurl"
)

// RestoreCredentials completes a redacted URL, as found in a suggested command.
// The full URL comes from HOLDFAST_STORE or else from the terminal. It must match
// the redacted one, so that the command cannot reach another store.
func (sess *Session) RestoreCredentials(ctx context.Context) error {
	shown := sess.URL.Raw()
	filled := strings.ReplaceAll(shown, "xxxxx", "secret")
	if sess.URL.Engine() != storeurl.Redis || filled == shown || storeurl.Redact(filled) != shown {
		return nil
	}
	accept := func(text string) bool {
		u, err := storeurl.Parse(strings.TrimSpace(text))
		ok := err == nil && u.String() == shown && u.Raw() != shown
		if ok {
			sess.Select(u)
		}
		return ok
	}
	if accept(sess.Env("HOLDFAST_STORE")) || accept(sess.askSecret(ctx, "Full URL of "+shown+", with its password: ")) {
		return nil
	}
	return clierr.With(clierr.Usagef("the xxxxx in %s stands for hidden credentials", shown),
		clierr.Details{Advice: "put that store's full URL in HOLDFAST_STORE and try again"})
}

// askSecret reads a line without echoing it. It returns "" if there is no
// terminal or ctx ends.
func (sess *Session) askSecret(ctx context.Context, prompt string) string {
	in, ok := sess.In.(term.File)
	if !ok || sess.JSON || !sess.IsTerminal(sess.Stderr) {
		return ""
	}
	fd := in.Fd()
	state, err := term.GetState(fd)
	if err != nil {
		return ""
	}
	defer term.Restore(fd, state) // after an interrupt, the read is still running
	fmt.Fprint(sess.Stderr, display.Printable(prompt))
	defer fmt.Fprintln(sess.Stderr)
	answer := make(chan []byte, 1)
	go func() {
		line, _ := term.ReadPassword(fd) // the caller checks the answer
		answer <- line
	}()
	select {
	case line := <-answer:
		return string(line)
	case <-ctx.Done():
		return ""
	}
}
