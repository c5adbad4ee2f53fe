//go:build unix

package serve

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/display"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/server"
)

// loginTimeout limits the wait for the server's answer.
const loginTimeout = 30 * time.Second

// LoginCommand returns the login command.
func LoginCommand(sess *session.Session) *cobra.Command {
	var tokenFile, unix string
	var readOnly bool
	cmd := &cobra.Command{
		Use:   "login",
		Short: "Print a link that logs in to the dashboard",
		Long: `Ask a running "holdfast serve" for a link that logs one browser in. The link works
once, within 15 minutes. Give the same --token-file and --unix as to the server.
The request goes through the server's Unix socket, never through its port.`,
		Example: `  holdfast login
  holdfast login --token-file ./token --read-only`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			tokenFile, err := tokenFileOrDefault(tokenFile)
			if err != nil {
				return err
			}
			link, err := requestLink(cmd.Context(), socketPath(unix, tokenFile), tokenFile, readOnly)
			if err != nil {
				return clierr.With(err, clierr.Details{External: true, Advice: "check that holdfast serve is running, with the same --token-file and --unix"})
			}
			if strings.HasPrefix(link, "#") {
				sess.Note("url", "the server has no --url, so add this to the dashboard's address")
			}
			if sess.JSON {
				sess.PrintJSON(map[string]string{"login_link": link})
				return nil
			}
			sess.Printf("%s\n", display.Printable(link))
			return nil
		},
	}
	flags := cmd.Flags()
	tokenFileFlag(flags, &tokenFile)
	flags.StringVar(&unix, "unix", "", "`PATH` of the server's Unix socket (default: the token file plus .sock)")
	flags.BoolVar(&readOnly, "read-only", false, "the browser may look but not change anything")
	return cmd
}

// requestLink asks the server at socket for a login link. It avoids http.Client,
// which would add to the size of the command.
func requestLink(ctx context.Context, socket, tokenFile string, readOnly bool) (string, error) {
	token, err := server.ReadToken(tokenFile)
	if err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}
	url := "http://localhost/session/link"
	if readOnly {
		url += "?read_only"
	}
	request, err := http.NewRequest(http.MethodPost, url, nil)
	if err != nil {
		return "", err
	}
	request.Header.Set("Authorization", "Bearer "+token)

	conn, err := server.DialUnix(socket)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	context.AfterFunc(ctx, func() { conn.Close() })
	if err := request.Write(conn); err != nil {
		return "", err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), request)
	if err != nil {
		return "", fmt.Errorf("the server did not answer: %w", err)
	}
	if response.StatusCode != http.StatusOK {
		return "", errors.New("the server did not accept the token in " + tokenFile)
	}
	var body struct{ Link string }
	err = json.NewDecoder(response.Body).Decode(&body)
	return body.Link, err
}
