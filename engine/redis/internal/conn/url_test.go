package conn

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"example.com/holdfast/queue"
)

func TestParseURL(t *testing.T) {
	for raw, want := range map[string]string{
		"redis://h": "redis://h:6379/0?store=default { } { } -1 false 10s",
		"rediss://u:p%2F@+@[::1]:7/3?store=s&timeout=1m":                             "rediss://[::1]:7/3?store=s {u p/@+} { } -1 false 1m0s",
		"redis+cluster://a:1,b/?replicas=2&accept_data_loss=true":                    "redis+cluster://a:1,b:6379/0?store=default { } { } 2 true 10s",
		"redis+sentinel://a,b:2?primary=m&sentinel_username=u&sentinel_password=%26": "redis+sentinel://a:26379,b:2/0?store=default { } {u &} -1 false 10s",
	} {
		c, err := ParseURL(raw)
		if got := fmt.Sprint(c, c.auth, c.sentinelAuth, c.Replicas, c.AcceptDataLoss, c.Timeout); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", raw, got, err, want)
		}
	}
}

func TestBadURL(t *testing.T) {
	for raw, want := range map[string]string{
		"http://:SECRET@h":                              "want redis",
		"redis://SECRET:1/SECRET@h":                     "percent-encoded",
		"redis://u:1?SECRET@h":                          "percent-encoded",
		"redis://:SECRET%zz@h":                          "%25",
		"redis://u:SECRET":                              "host 1",
		"redis://":                                      "host 1",
		"redis://h:65536":                               "port",
		"redis://a,b":                                   "several hosts",
		"redis://h/jobs":                                "database",
		"redis+cluster://h/1":                           "database",
		"redis://h?replica=1":                           `"replica"`,
		"redis://h?tls_ca=f":                            `"tls_ca"`,
		"redis://h?password=SECRET":                     "unknown",
		"redis://h?store=a&store=b":                     "twice",
		"redis://h?store={a}":                           "store",
		"redis://h?replicas=-1":                         "replicas",
		"redis://h?replicas=1&confirm=disk":             "fsync or memory",
		"redis://h?confirm=memory":                      "replicas=N",
		"redis://h?timeout=0":                           "timeout",
		"redis://h?accept_data_loss":                    "accept_data_loss",
		"rediss://h?tls_ca=url.go":                      "tls_ca",
		"rediss://h?tls_cert=missing":                   "tls_cert",
		"redis+sentinel://h":                            "primary",
		"redis+sentinel://h?sentinel_password=a&SECRET": "unknown",
	} {
		_, err := ParseURL(raw)
		wantError(t, err, queue.ErrInvalid, want)
	}
}

// wantError also checks that err does not contain the tests' password.
func wantError(t *testing.T, err, sentinel error, text string) {
	t.Helper()
	if !errors.Is(err, sentinel) || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "SECRET") {
		t.Fatalf("got %v; want %q mentioning %q", err, sentinel, text)
	}
}

func FuzzPasswordIsNotPrinted(f *testing.F) {
	f.Add("1/", "?x")
	f.Add("@", "#")
	f.Fuzz(func(t *testing.T, before, after string) {
		c, err := ParseURL("rediss://user:" + before + "SECRET" + after + "@host")
		if got := fmt.Sprint(c, err); strings.Contains(got, "SECRET") {
			t.Error(got)
		}
	})
}
