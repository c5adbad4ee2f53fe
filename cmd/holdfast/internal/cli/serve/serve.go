//go:build unix

package serve

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/cli/status"
	"example.com/holdfast/cmd/holdfast/internal/listen"
	"example.com/holdfast/internal/autocollect"
	"example.com/holdfast/internal/rules"
	"example.com/holdfast/web"
)

// defaultListen is a loopback address.
const defaultListen = "127.0.0.1:7340"

// maxConnections exceeds the usual file descriptor limit.
const maxConnections = 1 << 16

// serveFlags holds the command's flags.
type serveFlags struct {
	listen, unix, tokenFile string
	metricsOpen             bool
	connections             int
	collectEvery            time.Duration
	maxWait                 time.Duration
}

// Command returns the serve command.
func Command(sess *session.Session) *cobra.Command {
	var f serveFlags
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Serve the dashboard, HTTP API and metrics",
		Long: `Serve the web dashboard, the JSON API and Prometheus /metrics until interrupted.
Open the printed address in a browser and sign in with the token. API clients
send it as "Authorization: Bearer TOKEN". /healthz needs no token, and returns
503 while the store cannot serve calls.

The token is read from --token-file, which is created if it is missing. Traffic
is not encrypted, so the server listens only on a loopback address or a Unix
socket. Use an SSH tunnel to reach it from another machine.`,
		Example: `  holdfast serve
  holdfast serve --listen 127.0.0.1:8080 --token-file ./token --metrics-open`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			set := cmd.Flags().Changed
			switch {
			case set("token-file") && f.tokenFile == "":
				return clierr.Usagef("--token-file is empty: name the file")
			case set("unix") && set("listen"):
				return clierr.Usagef("give --listen or --unix, not both")
			case set("unix") && f.unix == "":
				return clierr.Usagef("--unix is empty: name the socket")
			case f.connections < 2 || f.connections > maxConnections:
				return clierr.Usagef("--max-connections %d: must be 2 to %d", f.connections, maxConnections)
			case f.collectEvery < 0 || f.collectEvery > rules.MaxLease:
				return clierr.Usagef("--collect-every %s: must be from 0 to %s", f.collectEvery, rules.MaxLease)
			case f.metricsOpen && f.unix != "":
				return clierr.Usagef("use --metrics-open or --unix, not both")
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
	flags.StringVar(&f.unix, "unix", "", "listen on the Unix socket at `PATH` instead")
	flags.StringVar(&f.tokenFile, "token-file", "", "`FILE` with the access token (default: holdfast/token in your config directory)")
	status.MaxWaitFlag(flags, &f.maxWait)
	flags.IntVar(&f.connections, "max-connections", web.DefaultMaxConnections, "accept `N` connections at once; half may wait for messages")
	flags.BoolVar(&f.metricsOpen, "metrics-open", false, "serve /metrics without the token")
	flags.DurationVar(&f.collectEvery, "collect-every", 0, "free a file store's disk space at start, at this interval and when it runs short")
	return cmd
}

func serve(ctx context.Context, sess *session.Session, s, reader session.Store, f serveFlags) (err error) {
	if f.tokenFile == "" {
		if f.tokenFile, err = defaultTokenFile(); err != nil {
			return clierr.With(err, clierr.Details{External: true, Advice: "choose a file with --token-file"})
		}
	}
	token, created, err := listen.Token(f.tokenFile)
	if err != nil {
		return clierr.FileError(f.tokenFile, err)
	}
	l, where, err := openListener(f)
	if err != nil {
		return err
	}
	if created {
		sess.Note("token", "created an access token in %s", f.tokenFile)
	}
	if sess.JSON {
		sess.PrintJSON(struct {
			Serving string `json:"serving"`
			Token   string `json:"token_file"`
		}{where, f.tokenFile})
	} else {
		sess.Printf("serving %s at %s\n", display.Printable(sess.Location()), where)
		if f.unix == "" {
			sess.Printf("open that address in a browser for the dashboard; press Ctrl-C to stop\n")
		}
		sess.Printf("to see the access token, run: %s\n", sess.Suggest("cat %s", f.tokenFile))
	}
	sess.Flush() // cli.Run reports write errors
	if f.collectEvery > 0 {
		stop := autocollect.Start(ctx, s, autocollect.Options{Every: f.collectEvery, Report: func(freed int64, err error) {
			if err != nil {
				sess.Note("collect", "could not free disk space: %v", err)
			} else {
				sess.Note("collect", "freed %d bytes of disk space", freed)
			}
		}})
		defer stop()
	}
	server := web.New(web.Config{
		Store: s, Reader: reader, Token: token, MetricsOpen: f.metricsOpen, MaxConnections: f.connections,
		Location: sess.Location(), StoreFlags: sess.StoreFlags(), MaxWait: f.maxWait,
		Classify: func(err error) (string, int) {
			k := clierr.KindOf(err)
			return k.Code, k.Exit
		},
	})
	return server.Serve(ctx, l)
}

// openListener returns the listener and its URL.
func openListener(f serveFlags) (net.Listener, string, error) {
	if f.unix != "" {
		l, err := listen.Unix(f.unix)
		return l, "unix:" + f.unix, listenError(err)
	}
	l, err := listen.TCP(f.listen)
	if err != nil {
		return nil, "", listenError(err)
	}
	return l, "http://" + l.Addr().String() + "/", nil
}

// listenError marks err as external to the store and adds advice.
func listenError(err error) error {
	f := clierr.Details{External: true}
	if errors.Is(err, syscall.EADDRINUSE) {
		f.Advice = "stop the other server, or choose another address with --listen or --unix"
	}
	return clierr.With(err, f)
}

// defaultTokenFile returns the user's token file and creates its directory.
func defaultTokenFile() (string, error) {
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(dir, "holdfast")
	return filepath.Join(dir, "token"), os.MkdirAll(dir, 0o700)
}
