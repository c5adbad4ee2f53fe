//go:build unix

package session

import (
	"cmp"
	"errors"
	"fmt"

	"example.com/holdfast/cmd/holdfast/internal/cli/clierr"
	"example.com/holdfast/engine/storeurl"
	"example.com/holdfast/internal/filestore"
)

// Locate selects the store from --store or --dir, else HOLDFAST_STORE, else
// HOLDFAST_DIR, else the working directory.
func (sess *Session) Locate() error {
	if sess.StoreFlag != "" && sess.DirFlag != "" {
		return clierr.Usagef("give --store or --dir, not both")
	}
	for _, source := range []struct {
		name, value string
		dirOnly     bool
	}{
		{"--store", sess.StoreFlag, false},
		{"--dir", sess.DirFlag, true},
		{"HOLDFAST_STORE", sess.Env("HOLDFAST_STORE"), false},
		{"HOLDFAST_DIR", sess.Env("HOLDFAST_DIR"), true},
		{"the working directory", ".", false},
	} {
		if source.value == "" {
			continue
		}
		u, err := storeurl.Parse(source.value)
		switch {
		case source.dirOnly && (err != nil || u.Engine() != storeurl.File):
			return clierr.Usagef("%s takes a directory (./NAME if it has a colon); give a URL with --store or HOLDFAST_STORE", source.name)
		case err != nil:
			return fmt.Errorf("%s: %w", source.name, err)
		}
		sess.Select(u)
		break
	}
	return nil
}

// Select makes u the store that commands open and errors refer to.
func (sess *Session) Select(u storeurl.URL) {
	sess.URL = u
	sess.Dir = ""
	if sess.IsFile() {
		sess.Dir = u.Path()
	}
}

// IsFile reports whether the store uses the file engine.
func (sess *Session) IsFile() bool { return sess.URL.Engine() == storeurl.File }

// RequireFile returns an error that names feature, unless the store uses the
// file engine.
func (sess *Session) RequireFile(feature string) error {
	if sess.IsFile() {
		return nil
	}
	return fmt.Errorf("%s is for the file engine only, and this is a %s store: %w", feature, sess.URL.Engine(), errors.ErrUnsupported)
}

// Location returns the store's directory, or its URL without credentials.
func (sess *Session) Location() string { return cmp.Or(sess.Dir, sess.URL.String()) }

// OwnedPath returns the database file of the store at u, or the directory that
// holds all files of a file store. For other engines it returns "".
func OwnedPath(u storeurl.URL) string {
	if u.Engine() == storeurl.File {
		return u.Path() + "/" + filestore.StoreDir
	}
	return u.Path()
}
