package conn

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.com/holdfast/queue"
)

// DefaultTimeout is the default of Config.Timeout.
const DefaultTimeout = 10 * time.Second

// A topology is the suffix of the URL scheme.
type topology string

const (
	standalone topology = ""
	sentinel   topology = "+sentinel"
	cluster    topology = "+cluster"
)

type credentials struct{ username, password string }

// Config is a parsed URL. The exported fields may be changed before [Open].
type Config struct {
	Store          string        // the hash tag of all keys
	Replicas       int           // replicas that must confirm each mutation; -1 if not stated
	InMemory       bool          // they confirm on receipt (WAIT), not after fsync (WAITAOF)
	AcceptDataLoss bool          // do not check the persistence settings
	Timeout        time.Duration // how long a call keeps trying; one exchange may take half of it
	TLS            *tls.Config   // nil for plain TCP
	Logger         *slog.Logger  // for faults that fail no call; nil: slog.Default()

	topology           topology
	addrs              []string
	db                 int
	primary            string // the name that Sentinel monitors
	auth, sentinelAuth credentials
}

// String identifies the store. It contains no credentials.
func (c Config) String() string {
	scheme := "redis"
	if c.TLS != nil {
		scheme = "rediss"
	}
	return fmt.Sprintf("%s%s://%s/%d?store=%s", scheme, c.topology, strings.Join(c.addrs, ","), c.db, c.Store)
}

var (
	// net/url rejects some host lists and quotes its input in errors. "@" is
	// allowed only before the hosts, so that no part of a password with an
	// unescaped "/" or "?" is taken for a host and printed.
	urlPattern   = regexp.MustCompile(`^(?:redis|valkey)(s?)(\+sentinel|\+cluster)?://(?:([^/?#]*)@)?([^/?#@]*)(?:/([^?#@]*))?(?:\?([^#@]*))?$`)
	hostPattern  = regexp.MustCompile(`^(?:([\w.-]+)|\[([[:xdigit:]:.]+)\])(?::(\d+))?$`)
	storePattern = regexp.MustCompile(`^[\w.-]{1,128}$`)
)

func badURL(format string, args ...any) error {
	return fmt.Errorf("bad Redis URL: %s: %w", fmt.Sprintf(format, args...), queue.ErrInvalid)
}

// ParseURL parses a URL as described in docs/reference/redis.md and loads the TLS files
// that it names. Errors wrap queue.ErrInvalid and never contain a password.
func ParseURL(raw string) (Config, error) {
	m := urlPattern.FindStringSubmatch(raw)
	if m == nil {
		return Config{}, badURL("want redis[s][+sentinel|+cluster]://[USER:PASSWORD@]HOST[:PORT][/DB][?PARAMETERS], with / ? # @ percent-encoded in values")
	}
	secure := m[1] != ""
	userinfo := m[3]
	hosts := m[4]
	db := m[5]
	query := m[6]
	c := Config{Store: "default", Replicas: -1, Timeout: DefaultTimeout, topology: topology(m[2])}
	if secure {
		c.TLS = &tls.Config{}
	}
	username, password, _ := strings.Cut(userinfo, ":")
	username, badUsername := url.PathUnescape(username)
	password, badPassword := url.PathUnescape(password)
	if badUsername != nil || badPassword != nil {
		return Config{}, badURL("write %% as %%25 in the user name and password")
	}
	c.auth = credentials{username, password}

	n, err := strconv.ParseUint(cmp.Or(db, "0"), 10, 31)
	if err != nil || n != 0 && c.topology == cluster {
		return Config{}, badURL("the path must be a database number, and 0 in a cluster; name the store with ?store=NAME")
	}
	c.db = int(n)
	if err := cmp.Or(c.parseHosts(hosts), c.parseQuery(query)); err != nil {
		return Config{}, err
	}
	return c, nil
}

func (c *Config) parseHosts(hosts string) error {
	defaultPort := "6379"
	if c.topology == sentinel {
		defaultPort = "26379"
	}
	for i, host := range strings.Split(hosts, ",") {
		m := hostPattern.FindStringSubmatch(host)
		if m == nil {
			return badURL("host %d must be HOST or HOST:PORT", i+1)
		}
		port := cmp.Or(m[3], defaultPort)
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return badURL("the port of host %d must be 1 to 65535", i+1)
		}
		c.addrs = append(c.addrs, net.JoinHostPort(m[1]+m[2], port))
	}
	if len(c.addrs) > 1 && c.topology == standalone {
		return badURL("several hosts require redis+sentinel:// or redis+cluster://")
	}
	return nil
}

func (c *Config) parseQuery(query string) error {
	q, err := url.ParseQuery(query)
	if err != nil {
		return badURL("percent-encode %% and ; in parameters")
	}
	known := []string{"store", "replicas", "confirm", "accept_data_loss", "timeout"}
	if c.topology == sentinel {
		known = append(known, "primary", "sentinel_username", "sentinel_password")
	}
	if c.TLS != nil {
		known = append(known, "tls_ca", "tls_cert", "tls_key", "tls_server_name")
	}
	for _, name := range slices.Sorted(maps.Keys(q)) {
		if !slices.Contains(known, name) {
			if strings.Contains(strings.ToLower(query), "pass") {
				name = "..." // may be the rest of a password with an unescaped "&"
			}
			return badURL("unknown parameter %q; this scheme takes %s", name, strings.Join(known, ", "))
		}
		if len(q[name]) > 1 {
			return badURL("%s is given twice", name)
		}
		switch value := q.Get(name); name {
		case "store":
			c.Store = value
			if !storePattern.MatchString(value) {
				return badURL("store must be 1 to 128 letters, digits, dots, hyphens or underscores")
			}
		case "replicas":
			c.Replicas, err = strconv.Atoi(value)
			if err != nil || c.Replicas < 0 {
				return badURL("replicas must be a number, 0 or more")
			}
		case "confirm":
			c.InMemory = value == "memory"
			if !c.InMemory && value != "fsync" {
				return badURL("confirm must be fsync or memory")
			}
		case "accept_data_loss":
			c.AcceptDataLoss, err = strconv.ParseBool(value)
			if err != nil {
				return badURL("accept_data_loss must be true or false")
			}
		case "timeout":
			c.Timeout, err = time.ParseDuration(value)
			if err != nil || c.Timeout <= 0 {
				return badURL("timeout must be a positive duration such as 10s")
			}
		}
	}
	if c.InMemory && c.Replicas < 1 {
		return badURL("confirm=memory says how replicas confirm a change; add replicas=N with N of 1 or more")
	}
	c.sentinelAuth = credentials{q.Get("sentinel_username"), q.Get("sentinel_password")}
	c.primary = q.Get("primary")
	if c.topology == sentinel && !storePattern.MatchString(c.primary) {
		return badURL("add primary=NAME, the name that Sentinel monitors")
	}
	if c.TLS != nil {
		return loadTLS(c.TLS, q)
	}
	return nil
}

func loadTLS(config *tls.Config, q url.Values) error {
	config.ServerName = q.Get("tls_server_name")
	if q.Has("tls_ca") {
		pem, err := os.ReadFile(q.Get("tls_ca"))
		if err != nil {
			return badURL("tls_ca: %v", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return badURL("tls_ca: %s contains no PEM certificate", q.Get("tls_ca"))
		}
	}
	if q.Has("tls_cert") || q.Has("tls_key") {
		pair, err := tls.LoadX509KeyPair(q.Get("tls_cert"), q.Get("tls_key"))
		if err != nil {
			return badURL("tls_cert and tls_key must both name PEM files: %v", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return nil
}
