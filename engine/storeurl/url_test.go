//go:build unix

package storeurl

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"example.com/holdfast/queue"
)

func TestParse(t *testing.T) {
	t.Chdir("/")
	t.Setenv("HOME", "/home/ann")
	for text, want := range map[string]string{
		"q":                              "file /q",
		"sqlite":                         "file /sqlite",
		"./a:b@c":                        "file /a:b@c",
		"backups/12:00":                  "file /backups/12:00",
		"sqlite:q.db":                    "sqlite sqlite:/q.db",
		"SQLite:///a/q.db":               "sqlite sqlite:/a/q.db",
		"sqlite:~/q.db":                  "sqlite sqlite:/home/ann/q.db",
		"REDIS://[::1]:1/2?store=A":      "redis redis://[::1]:1/2?store=A",
		"valkeys://u:pw@a:1":             "redis valkeys://xxxxx@a:1",
		"rediss+cluster://u:pw@a:1,b:2":  "redis rediss+cluster://xxxxx@a:1,b:2",
		"redis://u:pw":                   "redis redis://xxxxx",
		"redis://a?sentinel_password=pw": "redis redis://a?sentinel_password=xxxxx",
	} {
		u, err := Parse(text)
		if got := fmt.Sprintf("%v %#v", u.Engine(), u); err != nil || got != want {
			t.Errorf("Parse(%q) = %s, %v; want %s", text, got, err, want)
		}
		if again, err := Parse(u.Raw()); err != nil || again != u {
			t.Errorf("Parse(%q) = %v, %v; want %v", u.Raw(), again, err, u)
		}
	}
	for _, text := range []string{
		"", "postgres://u:hunter2@h", "redis:/:hunter2@h", "redis//u:hunter2@h", " redis://h", "u:hunter2@h", "localhost:6379",
		"/x/redis://h", "sqlite3:q.db", "sqlite:", "sqlite::memory:", "sqlite://q.db", "sqlite:q.db?mode=ro", "sqlite:redis://:hunter2@h",
	} {
		if u, err := Parse(text); !errors.Is(err, queue.ErrInvalid) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("Parse(%q) = %v, %v; want ErrInvalid without the password", text, u, err)
		}
	}
}

func FuzzRedact(f *testing.F) {
	for _, inside := range []string{"", "/", "@", "?", "#", ":", "://", " ", "\n", "%", "&x=", "?password=", ","} {
		f.Add(inside)
	}
	f.Fuzz(func(t *testing.T, inside string) {
		for _, form := range []string{
			"redis://:%s@h", "redis://%s@h", "redis:/u:%s@h:1/0?store=a", "u:%s@h",
			"redis://h?Password=%s", "redis+sentinel://u:%[1]s@a:1,b:2?sentinel_password=%[1]s&primary=p",
		} {
			text := fmt.Sprintf(form, "hunter2"+inside+"hunter2")
			if got := Redact(text); strings.Contains(got, "hunter2") {
				t.Errorf("Redact(%q) = %q", text, got)
			}
		}
	})
}
