package conn

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"

	"github.com/valkey-io/valkey-go"

	"example.com/holdfast/queue"
)

// errSilent is part of the error for a server that does not reply in time.
var errSilent = errors.New("does not answer")

// worse returns the error of two attempts that tells the user more.
func worse(first, second error) error {
	if first == nil || second != nil && !transient(second) {
		return second
	}
	return first
}

// code returns the first word of an error reply, or "" for any other error.
func code(err error) string {
	reply, ok := errors.AsType[*valkey.ValkeyError](err)
	if !ok {
		return ""
	}
	word, _, _ := strings.Cut(reply.Error(), " ")
	return word
}

// transient reports whether a new connection or waiting may cure err.
func transient(err error) bool {
	if errors.Is(err, queue.ErrUnresolved) || errors.Is(err, queue.ErrInvalid) || errors.Is(err, queue.ErrNeedsOperator) {
		return false
	}
	switch code(err) {
	case "", // the network
		"READONLY", "MASTERDOWN", "MOVED", "CLUSTERDOWN", "MISCONF", "NOREPLICAS",
		"EXPIRED": // a clock has jumped; a new session measures it again
		return true
	}
	return stillPrimary(err)
}

// stillPrimary reports whether err only calls for waiting. Ending the session
// would put its other mutations in doubt. ASK is not followed, because the store
// is on two nodes until the migration ends.
func stillPrimary(err error) bool {
	switch code(err) {
	case "LOADING", "BUSY", "ASK", "TRYAGAIN", "INCOMPLETE":
		return true
	}
	return false
}

// classify adds the sentinel of package queue to the last error of a call.
func classify(err error) error {
	if split, ok := errors.AsType[*splitError](err); ok {
		return fmt.Errorf("%w: %w", queue.ErrUnavailable, split.migration)
	}
	switch {
	case transient(err):
		return fmt.Errorf("%w: %v", queue.ErrUnavailable, err)
	case code(err) == "OOM":
		return fmt.Errorf("%w: the server has reached maxmemory", queue.ErrFull)
	case denied(err):
		return fmt.Errorf("%w; grant the ACL rule in docs/reference/redis.md: %w", err, queue.ErrDenied)
	}
	return err
}

// denied reports whether the server's ACL refused a command. An error that a
// script has caught and raised again starts with ERR, so its text is searched.
func denied(err error) bool {
	text := err.Error()
	return code(err) == "NOPERM" || strings.Contains(text, "ACL failure") || strings.Contains(text, "user executing the script")
}

// ScriptFailed reports whether an error of Mutate was raised by the script's own
// code. The server's state and permissions have sentinels instead.
func ScriptFailed(err error) bool {
	return code(err) != "" && !errors.Is(err, queue.ErrDenied)
}

// handshakeError explains a failed handshake. It omits the server's text, which
// can quote the arguments of AUTH.
func handshakeError(addr string, secure bool, err error) error {
	if errors.Is(err, errSilent) {
		if secure { // a server without TLS waits for the rest of a command
			return fmt.Errorf("%w, or needs redis:// in place of rediss://", err)
		}
		return err
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("%s: %w; check tls_ca and tls_server_name: %w", addr, err, queue.ErrDenied)
	}
	switch code(err) {
	case "":
		return fmt.Errorf("handshake with %s (do both sides agree on TLS?): %w", addr, err)
	case "WRONGPASS", "NOAUTH":
		return fmt.Errorf("authentication at %s failed; check the user name and password: %w", addr, queue.ErrDenied)
	case "DB", "SELECT", "NOPERM":
		return badURL("%s does not allow that database number", addr)
	case "max":
		return fmt.Errorf("%s has reached maxclients", addr)
	}
	return fmt.Errorf("%s refused the handshake (%s)", addr, code(err))
}
