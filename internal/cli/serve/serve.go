//go:build unix

package serve

import (
	"context"
	"errors"
	"net"
	"syscall"

	"github.com/spf13/cobra"

	"example.com/holdfast/internal/cli/clierr"
	"example.com/holdfast/internal/cli/session"
	"example.com/holdfast/internal/web"
	"example.com/holdfast/internal/web/listen"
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
}

// Command returns the serve command.
func Command(sess *session.Session) *cobra.Command {
	var f serveFlags
	cmd := &cobra.Command{
		Use:   "serve --token-file FILE",
		Short: "Serve the store to programs in other languages, and a page to people",
		Long: `Serve the store on this machine: a JSON API, a page that shows the queues and their
messages, and /metrics. It listens on a loopback address or on a unix socket (mode
0600), and on nothing else, for nothing is encrypted.

Every request needs the token that stands in --token-file, as in "Authorization: Bearer
TOKEN"; the page asks for it. Where the file is not there it is made, mode 0600, with a
new token. --metrics-open lets /metrics be read without it.

Claims through the server name no holder and must have a deadline: nobody can prove
dead who asked for one. They outlive the server. The next claim of the queue returns
those that are over.

--max-connections bounds how many clients may be connected at once; others wait until
one has gone. Half as many claims may wait for a message.

It ends at SIGINT, SIGTERM or SIGHUP, once the requests under way are answered.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			set := cmd.Flags().Changed
			switch {
			case f.tokenFile == "":
				return clierr.Usagef("--token-file is missing: name a file for the token; it is made where there is none")
			case set("unix") && set("listen"):
				return clierr.Usagef("give --listen or --unix, not both")
			case set("unix") && f.unix == "":
				return clierr.Usagef("--unix is empty: name the socket")
			case f.connections < 2 || f.connections > maxConnections:
				return clierr.Usagef("--max-connections %d: want 2 to %d", f.connections, maxConnections)
			case f.metricsOpen && f.unix != "":
				return clierr.Usagef("--metrics-open goes with --listen: a unix socket is for its owner alone")
			}
			ctx := cmd.Context()
return sess.WithStore(ctx, func(s session.Store) error {
if !sess.IsFile() {
return serve(ctx, sess, s, s, f)
}
return sess.WithReadOnly(ctx, func(reader session.Store) error { return serve(ctx, sess, s, reader, f) })
})
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.listen, "listen", defaultListen, "a loopback address and port; port 0 is any free one")
	flags.StringVar(&f.unix, "unix", "", "a unix socket in place of an address")
	flags.StringVar(&f.tokenFile, "token-file", "", "the file with the token, readable by its owner alone")
	flags.IntVar(&f.connections, "max-connections", web.DefaultMaxConnections, "the most clients at once")
	flags.BoolVar(&f.metricsOpen, "metrics-open", false, "let /metrics be read without the token")
	return cmd
}

func serve(ctx context.Context, sess *session.Session, s, reader session.Store, f serveFlags) error {
	token, made, err := listen.Token(f.tokenFile)
	if err != nil {
		return clierr.FileError(f.tokenFile, err)
	}
	l, where, err := openListener(f)
	if err != nil {
		return err
	}
	if made {
		sess.Note("token", "a new token stands in %s", f.tokenFile)
	}
	if sess.JSON {
		sess.PrintJSON(struct {
			Serving string `json:"serving"`
			Token   string `json:"token_file"`
		}{where, f.tokenFile})
	} else {
		sess.Printf("serving %s at %s; the token is in %s\n", sess.Location(), where, f.tokenFile)
	}
	sess.Flush() // cli.Run reports write errors
	server := web.New(web.Config{
		Store: s, Reader: reader, Token: token, MetricsOpen: f.metricsOpen, MaxConnections: f.connections,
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
		f.Advice = "end what serves there, or choose another place with --listen or --unix"
	}
	return clierr.With(err, f)
}
