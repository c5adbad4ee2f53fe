//go:build unix

package server

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"
)

// The length of a token, in characters.
const (
	minToken = 22 // 128 bits in base64
	maxToken = 512
)

// Token reads the token from a regular file that only the current user can
// read. If the file does not exist, Token creates it with mode 0600 and 256
// random bits, and reports that it did. The caller adds the file name to
// errors.
func Token(name string) (token string, created bool, err error) {
	token, err = ReadToken(name)
	if !errors.Is(err, fs.ErrNotExist) {
		return token, false, err
	}
	token, err = makeToken(name)
	if errors.Is(err, fs.ErrExist) { // another server was first
		token, err = ReadToken(name)
		return token, false, err
	}
	return token, err == nil, err
}

func makeToken(name string) (string, error) {
	var random [32]byte
	rand.Read(random[:]) // it never fails
	token := base64.RawURLEncoding.EncodeToString(random[:])
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return "", err
	}
	err = writeToken(f, token)
	if err := errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(name) // do not leave a partial token
		return "", err
	}
	return token, nil
}

// ReadToken is like [Token], but does not create the file.
func ReadToken(name string) (string, error) {
	f, err := openToken(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	switch {
	case !info.Mode().IsRegular():
		return "", errors.New("not a regular file")
	case info.Mode().Perm()&0o077 != 0:
		return "", fmt.Errorf("other users can access the token file (mode %04o); delete it to get a new token, or chmod 600 it", info.Mode().Perm())
	case !ownedBy(info, os.Geteuid()):
		return "", errors.New("the token file belongs to another user")
	}
	text, err := io.ReadAll(io.LimitReader(f, maxToken+2))
	if err != nil {
		return "", err
	}
	token := strings.TrimRight(string(text), "\r\n")
	if len(token) < minToken || len(token) > maxToken {
		return "", fmt.Errorf("the token has %d characters, must have %d to %d; delete the file to get a new token", len(token), minToken, maxToken)
	}
	for _, c := range []byte(token) {
		if c <= ' ' || c > '~' {
			return "", errors.New("the token must be printable ASCII without spaces")
		}
	}
	return token, nil
}

// openToken follows a symbolic link only if the current user or root made it.
// Another user's link could lead to a file of ours whose contents they know, such
// as the read-only token.
func openToken(name string) (*os.File, error) {
	// O_NONBLOCK keeps a FIFO at this path from blocking the open.
	const flags = os.O_RDONLY | syscall.O_NONBLOCK
	info, err := os.Lstat(name)
	switch {
	case err != nil:
		return nil, err
	case info.Mode().Type() != fs.ModeSymlink:
		return os.OpenFile(name, flags|syscall.O_NOFOLLOW, 0)
	case !ownedBy(info, os.Geteuid()) && !ownedBy(info, 0):
		return nil, errors.New("the token file is a symbolic link that belongs to another user")
	}
	return os.OpenFile(name, flags, 0)
}

func writeToken(f *os.File, token string) error {
	if err := f.Chmod(0o600); err != nil { // override the umask
		return err
	}
	if _, err := f.WriteString(token + "\n"); err != nil {
		return err
	}
	return f.Sync()
}
