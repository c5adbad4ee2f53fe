package termux

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	_ "unsafe" // for go:linkname
)

// defaultNameServers is where Go's resolver asks without /etc/resolv.conf.
// Package net keeps the variable linkable for this use on Android
// (go.dev/issue/67401). Setting Resolver.Dial instead would reach only one
// resolver and two servers, and its errors would name the wrong address.
//
//go:linkname defaultNameServers net.defaultNS
var defaultNameServers []string

func useNameServers(prefix string) error {
	conf, err := os.ReadFile(filepath.Join(prefix, "etc/resolv.conf"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read Termux's name servers: %w", err)
	}
	if servers := nameServers(string(conf)); len(servers) > 0 {
		defaultNameServers = servers
	}
	return nil
}

// nameServers returns the addresses in a resolv.conf(5), with their port.
func nameServers(conf string) []string {
	var servers []string
	for line := range strings.Lines(conf) {
		if comment := strings.IndexAny(line, "#;"); comment >= 0 {
			line = line[:comment]
		}
		words := strings.Fields(line)
		if len(words) < 2 || words[0] != "nameserver" {
			continue
		}
		// A host name here could not be resolved.
		if _, err := netip.ParseAddr(words[1]); err == nil {
			servers = append(servers, net.JoinHostPort(words[1], "53"))
		}
	}
	return servers
}

func useCertificates(prefix string) error {
	const variable = "SSL_CERT_FILE" // read by crypto/x509
	if os.Getenv(variable) != "" {
		return nil
	}
	bundle := filepath.Join(prefix, "etc/tls/cert.pem")
	_, err := os.Stat(bundle)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("find Termux's certificates: %w", err)
	}
	return os.Setenv(variable, bundle)
}
