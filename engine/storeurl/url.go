package storeurl

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"example.com/holdfast/queue"
)

// An Engine is a kind of store.
type Engine int

// The engines that a URL can select.
const (
	File   Engine = iota // package v2
	SQLite               // package engine/sqlite
	Redis                // package engine/redis
)

// String returns "file", "sqlite" or "redis".
func (e Engine) String() string { return [...]string{"file", "sqlite", "redis"}[e] }

// A URL is the location of a store. Printing it does not reveal a password.
type URL struct {
	engine    Engine
	raw, path string
}

var (
	redisScheme = regexp.MustCompile(`^(?i)(redis|valkey)s?(\+sentinel|\+cluster)?://`)
	// notPath matches a scheme or host:port, and credentials after a mistyped
	// scheme.
	notPath   = regexp.MustCompile(`(?s)^[^/]*:|://|^[^./].*:.*[@=]`)
	parameter = regexp.MustCompile(`\?\w+=`)
)

// Parse determines the engine and makes a path absolute. It does not access the
// store, and leaves the hosts and parameters of a Redis URL for Open to check.
//
// Text that resembles a URL is never taken for a path: write ./a:b for the
// directory a:b. Errors wrap [queue.ErrInvalid] and do not quote text.
func Parse(text string) (URL, error) {
	scheme, rest, hasScheme := strings.Cut(text, ":")
	switch {
	case text == "":
		return invalid("it is empty")
	case redisScheme.MatchString(text):
		return URL{engine: Redis, raw: strings.ToLower(scheme) + ":" + rest}, nil
	case hasScheme && strings.EqualFold(scheme, "sqlite"):
		return parseSQLite(rest)
	case notPath.MatchString(text):
		return invalid("unknown scheme; want sqlite:PATH, redis[s]://, redis[s]+sentinel://, redis[s]+cluster:// or a directory (./NAME if it has a colon)")
	}
	return local(File, "", text)
}

func parseSQLite(path string) (URL, error) {
	switch {
	case path == "", notPath.MatchString(path), strings.HasPrefix(path, "//") && !strings.HasPrefix(path, "///"):
		return invalid("want the path of a database file, as in sqlite:queue.db or sqlite:/var/lib/queue.db")
	case parameter.MatchString(path):
		return invalid("sqlite:PATH takes no parameters")
	case strings.HasPrefix(path, "~/"): // shells do not expand it inside an argument
		home, err := os.UserHomeDir()
		if err != nil {
			return invalid(err.Error())
		}
		path = home + path[1:]
	}
	return local(SQLite, "sqlite:", path)
}

func local(e Engine, prefix, path string) (URL, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return invalid(err.Error())
	}
	return URL{e, prefix + path, path}, nil
}

func invalid(reason string) (URL, error) {
	return URL{}, fmt.Errorf("store URL: %s: %w", reason, queue.ErrInvalid)
}

// Engine returns the engine that u selects.
func (u URL) Engine() Engine { return u.engine }

// Path returns the absolute path of the directory or database, or "" for Redis.
func (u URL) Path() string { return u.path }

// Raw returns text that names the same store from any working directory. It
// includes passwords.
func (u URL) Raw() string { return u.raw }

// String is like Raw, but hides credentials.
func (u URL) String() string {
	if u.engine == Redis {
		return Redact(u.raw)
	}
	return u.raw
}

// GoString keeps credentials out of the %#v format.
func (u URL) GoString() string { return u.String() }

var (
	anyScheme       = regexp.MustCompile(`^[^:@]*:/+`)
	secretParameter = regexp.MustCompile(`(?i)[?&;#][^=&?]*(pass|pwd|secret|token|auth|%)[^=&]*=`)
	hostList        = regexp.MustCompile(`^((\[[^]]*\]|[^:,/?]*)(:\d{1,5})?(,|$|[/?].*))+$`)
)

// Redact replaces the credentials in a URL with "xxxxx": everything before the
// last @, and everything after the name of a password parameter. Unlike
// net/url's Redacted it handles malformed URLs, such as one whose password has
// an unescaped slash. Text without a colon is returned unchanged.
func Redact(text string) string {
	const hidden = "xxxxx"
	if !strings.Contains(text, ":") {
		return text
	}
	head := anyScheme.FindString(text)
	tail := ""
	rest := text[len(head):]
	at := strings.LastIndexByte(rest, '@')
	if m := secretParameter.FindStringIndex(rest); m != nil {
		if at > m[0] { // either one may be part of a password
			return head + hidden
		}
		rest = rest[:m[1]]
		tail = hidden
	}
	switch {
	case at >= 0:
		rest = hidden + rest[at:]
	case strings.HasSuffix(head, "//") && !hostList.MatchString(rest): // user:password without a host
		return head + hidden
	}
	return head + rest + tail
}
