//go:build unix

package serve

import (
	"cmp"
	"context"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/cmd/holdfast/internal/server"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/internal/salvage"
	"example.com/holdfast/web"
	"example.com/holdfast/worker"
)

// defaultListen is a loopback address.
const defaultListen = "127.0.0.1:7340"

// maxConnections exceeds the usual file descriptor limit.
const maxConnections = 1 << 16

// ownPath matches a URL whose path the server could not tell from an endpoint.
var ownPath = regexp.MustCompile(`^[^/]*//[^/]*/(v1|assets|session|metrics|healthz|openapi\.json)(/|$)`)

// serveFlags holds the command's flags.
type serveFlags struct {
	listen, unix, url        string
	tokenFile, readTokenFile string
	metricsOpen              bool
	connections              int
	collectEvery             time.Duration
	maxWait                  time.Duration
}

// Command returns the serve command.
func Command(sess *session.Session) *cobra.Command {
	var f serveFlags
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Serve the dashboard, HTTP API and metrics",
		Long: `Serve the web dashboard, the JSON API and Prometheus /metrics until interrupted.
Open the printed link in a browser. It logs you in once; "holdfast login" prints
another. Browser sessions end when the server stops.

API clients send the token in --token-file as "Authorization: Bearer TOKEN". The
token in --read-token-file cannot change anything: give that one to Prometheus.
Missing token files are created. /healthz needs no token, and returns 503 while
the store cannot serve calls.

Traffic is not encrypted, so the server listens only on a loopback address and a
Unix socket. Use an SSH tunnel or a reverse proxy to reach it from elsewhere.
Local workers should use the socket: any program can take over a port while the
server is down, and would receive their token.`,
		Example: `  holdfast serve
  holdfast serve --listen 127.0.0.1:8080 --url https://example.com/jobs/
  holdfast serve --unix ./jobs.sock --token-file ./token --read-token-file ./read-token`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			set := cmd.Flags().Changed
			switch {
			case set("token-file") && f.tokenFile == "":
				return clierr.Usagef("--token-file is empty: name the file")
			case set("read-token-file") && f.readTokenFile == "":
				return clierr.Usagef("--read-token-file is empty: name the file")
			case set("listen") && f.listen == "":
				return clierr.Usagef("--listen is empty: name the address")
			case set("url") && !validURL(f.url):
				return clierr.Usagef("--url must be an http or https address without a password, query or fragment")
			case ownPath.MatchString(f.url):
				return clierr.Usagef("the path of --url begins like one of the server's own: choose another, such as /jobs/")
			case set("url") && f.metricsOpen:
				return clierr.Usagef("--metrics-open would publish the metrics at --url: use --read-token-file instead")
			case set("unix") && f.unix == "":
				return clierr.Usagef("--unix is empty: name the socket")
			case f.connections < 2 || f.connections > maxConnections:
				return clierr.Usagef("--max-connections %d: must be 2 to %d", f.connections, maxConnections)
			case f.collectEvery < 0 || f.collectEvery > rules.MaxLease:
				return clierr.Usagef("--collect-every %s: must be from 0 to %s", f.collectEvery, rules.MaxLease)
			}
			if set("unix") && !set("listen") {
				f.listen = ""
			}
			if f.metricsOpen && f.listen == "" {
				return clierr.Usagef("--metrics-open needs a port: add --listen, or omit --unix")
			}
			if err := status.CheckMaxWait(f.maxWait); err != nil {
				return err
			}
			ctx := cmd.Context()
			return sess.WithStore(ctx, func(s session.Store) error {
				if !sess.IsFile() {
					return serve(ctx, sess, s, s, f)
				}
				return sess.ReadWithin(ctx, sess.ReadLockTimeout, func(reader session.Store) error { return serve(ctx, sess, s, reader, f) })
			})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.listen, "listen", defaultListen, "loopback `ADDRESS` to listen on; port 0 picks a free port")
	flags.StringVar(&f.unix, "unix", "", "`PATH` of the Unix socket; without --listen, open no port (default: the token file plus .sock)")
	flags.StringVar(&f.url, "url", "", "the dashboard's `URL` behind a proxy or tunnel, for login links and the path prefix")
	tokenFileFlag(flags, &f.tokenFile)
	flags.StringVar(&f.readTokenFile, "read-token-file", "", "`FILE` with a second token that can only read")
	status.MaxWaitFlag(flags, &f.maxWait)
	flags.IntVar(&f.connections, "max-connections", server.DefaultMaxConnections, "accept `N` connections each on the port and the socket; half may wait for messages")
	flags.BoolVar(&f.metricsOpen, "metrics-open", false, "serve /metrics without a token, also to anyone who reaches the port through a proxy")
	flags.DurationVar(&f.collectEvery, "collect-every", 0, "free a file store's disk space at start, at this interval and when it runs short")
	return cmd
}

func serve(ctx context.Context, sess *session.Session, s, reader session.Store, f serveFlags) (err error) {
	config := server.Config{
		Web:            web.Options{Reader: reader, Location: sess.Location(), StoreFlags: sess.StoreFlags(), MaxWait: f.maxWait, Logger: sess.Logger()},
		MetricsOpen:    f.metricsOpen,
		MaxConnections: f.connections,
	}
	store := session.OwnedPath(sess.URL)
	check := func(flag, path string) error {
		return cmp.Or(salvage.CheckOutside(flag, path, store), salvage.CheckNotInFileStore(flag, path))
	}
	if err := cmp.Or(
		check("--token-file", f.tokenFile),
		check("--read-token-file", f.readTokenFile),
		check("--unix", f.unix),
	); err != nil {
		return err
	}
	loginCommand := f.loginCommand()
	f.tokenFile, err = tokenFileOrDefault(f.tokenFile)
	if err != nil {
		return err
	}
	config.Token, config.ReadToken, err = loadTokens(sess, f)
	if err != nil {
		return err
	}
	at, err := openListeners(sess, f)
	if err != nil {
		return err
	}
	defer at.close()
	config.URL = cmp.Or(f.url, at.url)
	if config.URL != "" && !strings.HasSuffix(config.URL, "/") {
		config.URL += "/"
	}
	srv, err := server.New(s, config)
	if err != nil {
		return err
	}
	link := ""
	if config.URL != "" {
		link = srv.LoginLink(web.ReadWrite)
	}
	announce(sess, at, f.tokenFile, link, loginCommand)
	sess.Flush() // cli.Run reports write errors
	stopCollector := worker.StartCollector(ctx, s, f.collectEvery, func(freed int64, err error) {
		if err != nil {
			sess.Note("collect", "could not free disk space: %v", err)
		} else {
			sess.Note("collect", "freed %d bytes of disk space", freed)
		}
	})
	defer stopCollector()
	return srv.Serve(ctx, at.all...)
}

// announce prints where the server listens and how to get access.
func announce(sess *session.Session, at listeners, tokenFile, link, loginCommand string) {
	where := cmp.Or(at.url, "unix:"+at.socket)
	if sess.JSON {
		sess.PrintJSON(struct {
			Serving string `json:"serving"`
			Socket  string `json:"socket,omitempty"`
			Token   string `json:"token_file"`
			Link    string `json:"login_link,omitempty"`
		}{where, at.socket, tokenFile, link})
		return
	}
	sess.Printf("serving %s at %s; press Ctrl-C to stop\n", display.Printable(sess.Location()), display.Printable(where))
	if link != "" {
		sess.Printf("open the dashboard with this link, which works once, within %.0f minutes:\n\n  %s\n\n", server.LinkLifetime.Minutes(), link)
	}
	if at.socket != "" && link != "" {
		sess.Printf("for another link, run: %s\n", loginCommand)
	}
	if at.socket != "" {
		sess.Printf("workers connect to %s with the token in %s\n", display.Printable(at.socket), display.Printable(tokenFile))
	}
}

// loginCommand returns the command that gets a link from this server.
func (f serveFlags) loginCommand() string {
	command := "holdfast login"
	if f.tokenFile != "" {
		command += " --token-file " + display.ShellQuote(f.tokenFile)
	}
	if f.unix != "" {
		command += " --unix " + display.ShellQuote(f.unix)
	}
	return command
}

func validURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.User != nil || strings.ContainsAny(text, "?#") {
		return false
	}
	return u.Scheme == "http" || u.Scheme == "https"
}
