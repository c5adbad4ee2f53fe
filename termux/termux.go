// Package termux adapts a Go program to Termux on Android.
//
// The standard library looks for name servers and certificates under /etc, and
// on Android it takes the local time to be UTC. [Setup] corrects that. No other
// package of Holdfast calls it or changes a global setting.
package termux

import (
	"errors"
	"os"
	"slices"

	"example.com/holdfast/internal/android"
)

// Setup changes these settings of the process:
//
//   - Name servers: those in $PREFIX/etc/resolv.conf, unless the system has
//     /etc/resolv.conf or the program uses Android's resolver through cgo. The
//     file is read once, and its search domains and options are ignored.
//   - Certificates: SSL_CERT_FILE is set to $PREFIX/etc/tls/cert.pem, unless it
//     is set already.
//   - time.Local: the zone that TZ names or, without TZ, the phone's zone if it
//     can be read. This applies to programs built with GOOS=android.
//   - os.Args: the program's own path is removed if the system linker added it,
//     as it does in Termux from the Play Store.
//
// Call it first in main: before flags are parsed, a goroutine is started or the
// network is used. On other systems it does nothing.
//
// An error names an unreadable file or an unknown zone. Setup has then applied
// the other settings, and the program may continue. A missing file is no error.
func Setup() error {
	if android.Self.Linker != "" {
		os.Args = slices.Clone(android.Self.Args)
	}
	prefix := android.Prefix(os.Getenv)
	if prefix == "" {
		return nil
	}
	return errors.Join(useNameServers(prefix), useCertificates(prefix), useZone())
}
