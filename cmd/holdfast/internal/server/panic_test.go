//go:build unix

package server

import (
	"context"
	"errors"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"example.com/holdfast/engine/memory"
	"example.com/holdfast/internal/crashtest/testrun"
)

// servePanic is a subprocess that sends a request to a store that panics.
func servePanic([]string) error {
	store := hookStore{memory.New(nil), func(context.Context) error { panic("injected store panic") }}
	s, err := New(store, Config{Token: token})
	if err != nil {
		return err
	}
	server := httptest.NewServer(s)
	r := request("/v1/enqueue", message, "Authorization", "Bearer "+token)
	r.URL = &url.URL{Scheme: "http", Host: server.Listener.Addr().String(), Path: r.URL.Path}
	_, err = server.Client().Do(r)
	return errors.Join(errors.New("the server survived the panic"), err)
}

// A panic in a handler ends the process and prints the original stack.
func TestPanicEndsTheProcess(t *testing.T) {
	cmd := testrun.RoleCommand(t, "panic")
	var errs strings.Builder
	cmd.Stderr = &errs
	err := cmd.Run()
	if cmd.ProcessState.ExitCode() != 2 {
		t.Errorf("the server exited with %v, want exit code 2", err)
	}
	for _, want := range []string{"panic: injected store panic", "server.servePanic.func"} {
		if !strings.Contains(errs.String(), want) {
			t.Errorf("stderr does not have %q:\n%s", want, &errs)
		}
	}
}
