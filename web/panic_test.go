//go:build unix

package web

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/reexec"
	"example.com/holdfast/queue"
	"example.com/holdfast/web/internal/webtest"
)

// servePanic is a subprocess that sends a request to a store that panics.
func servePanic(args []string) error {
	store := &hookStore{Store: memory.New(nil), status: func(queue.StatusOptions) (queue.Status, error) { panic("injected store panic") }}
	s := New(Config{Store: store, Token: webToken, Classify: webtest.Classify})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	go func() { _ = s.Serve(context.Background(), l) }() // it ends with the process
	r := request("GET", args[0], "")
	r.RequestURI, r.URL.Scheme, r.URL.Host = "", "http", r.Host
	client := http.Client{Timeout: storeTimeout, Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", l.Addr().String())
	}}}
	resp, err := client.Do(r)
	if err != nil {
		return err
	}
	return errors.Join(errors.New("the server survived the panic"), resp.Body.Close())
}

// A panic in a handler ends the process and prints the original stack.
func TestPanicEndsTheProcess(t *testing.T) {
	for _, path := range []string{"/v1/status", "/metrics"} {
		t.Run(path, func(t *testing.T) {
			cmd := reexec.Command(t, "panic", path)
			var errs bytes.Buffer
			cmd.Stderr = &errs
			var exit *exec.ExitError
			if err := cmd.Run(); !errors.As(err, &exit) || exit.ExitCode() != 2 {
				t.Errorf("the server exited with %v, want exit code 2", err)
			}
			for _, want := range []string{"panic: injected store panic", "web.servePanic.func"} {
				if !strings.Contains(errs.String(), want) {
					t.Errorf("stderr does not have %q:\n%s", want, &errs)
				}
			}
		})
	}
}
