//go:build unix

package serve

import (
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/cmd/holdfast/internal/cli/session"
	"example.com/holdfast/cmd/holdfast/internal/server"
)

func tokenFileFlag(flags *pflag.FlagSet, name *string) {
	flags.StringVar(name, "token-file", "", "`FILE` with the access token (default: holdfast/token in your config directory)")
}

// tokenFileOrDefault returns name if it is set. Otherwise it returns the user's
// token file and creates its directory.
func tokenFileOrDefault(name string) (string, error) {
	if name != "" {
		return name, nil
	}
	dir, err := os.UserConfigDir()
	if err == nil {
		dir = filepath.Join(dir, "holdfast")
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return "", clierr.With(err, clierr.Details{External: true, Advice: "choose a file with --token-file"})
	}
	return filepath.Join(dir, "token"), nil
}

// loadTokens returns the full token and, if there is one, the read-only token.
func loadTokens(sess *session.Session, f serveFlags) (token, readToken string, err error) {
	token, err = loadToken(sess, f.tokenFile)
	if err != nil || f.readTokenFile == "" {
		return token, "", err
	}
	readToken, err = loadToken(sess, f.readTokenFile)
	if err != nil {
		return "", "", err
	}
	if readToken == token {
		return "", "", clierr.Usagef("--read-token-file holds the token that has full access: name a new file")
	}
	return token, readToken, nil
}

func loadToken(sess *session.Session, name string) (string, error) {
	token, created, err := server.Token(name)
	if err != nil {
		return "", clierr.FileError(name, err)
	}
	if created {
		sess.Note("token", "created an access token in %s", name)
	}
	return token, nil
}
